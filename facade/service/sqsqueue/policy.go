package sqsqueue

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dms/facade/aws/awserr"
)

// This file edits and compares policies as text. Package mapping/policy evaluates them.

// policy preserves the fields and statements that it does not change.
type policy struct {
	fields     map[string]json.RawMessage
	statements []json.RawMessage
}

var errInvalidPolicy = awserr.Errorf(awserr.InvalidAttributeValue, "Invalid value for the parameter Policy.")

func parsePolicy(text string) (p policy, err error) {
	if json.Unmarshal([]byte(text), &p.fields) != nil || p.fields == nil {
		return policy{}, errInvalidPolicy
	}
	switch raw := p.fields["Statement"]; {
	case len(raw) == 0:
	case raw[0] == '{': // a single statement needs no list
		p.statements = []json.RawMessage{raw}
	case json.Unmarshal(raw, &p.statements) != nil:
		return policy{}, errInvalidPolicy
	}
	return p, nil
}

type statement struct {
	Sid       string `json:"Sid"`
	Effect    string `json:"Effect"`
	Principal any    `json:"Principal"`
	Action    any    `json:"Action"`
	Resource  any    `json:"Resource"`
	Condition any    `json:"Condition,omitempty"`
}

const maxActions = 7

// A Permission is the statement that AddPermission adds.
type Permission struct {
	Label             string
	Accounts, Actions []string
}

// AddPermission returns the policy with one more statement. arn names a queue or an SNS topic.
func (a Attributes) AddPermission(arn string, in Permission) (string, error) {
	p, err := parsePolicy(cmp.Or(a[Policy], fmt.Sprintf(`{"Version":"2008-10-17","Id":%q}`, arn+"/SQSDefaultPolicy")))
	if err != nil {
		return "", err
	}
	if err := checkAttributeSize(Policy, strings.Join(slices.Concat(in.Accounts, in.Actions, []string{in.Label}), ""), ""); err != nil {
		return "", err
	}
	service := "SQS"
	if strings.HasPrefix(arn, "arn:aws:sns:") {
		service = "SNS"
	}
	switch {
	case in.Label == "" || len(in.Accounts) == 0 || len(in.Actions) == 0:
		return "", awserr.Errorf(awserr.MissingParameter, "The request must contain the parameters Label, AWSAccountIds and Actions.")
	case service == "SQS" && len(in.Actions) > maxActions:
		return "", awserr.Errorf(awserr.OverLimit, "%d Actions were found, maximum allowed is %d.", len(in.Actions), maxActions)
	case p.find(in.Label) >= 0:
		return "", awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter Label is invalid. Reason: Already exists.", in.Label)
	}
	var who, what []string
	for _, account := range in.Accounts {
		who = append(who, "arn:aws:iam::"+account+":root")
	}
	for _, action := range in.Actions {
		what = append(what, service+":"+action)
	}
	added, err := json.Marshal(statement{Sid: in.Label, Effect: "Allow", Principal: map[string]any{"AWS": oneOrAll(who)}, Action: oneOrAll(what), Resource: arn})
	if err != nil {
		return "", err
	}
	p.statements = append(p.statements, added)
	return p.text()
}

// RemovePermission returns the policy without a statement, "" if none is left.
func (a Attributes) RemovePermission(label string) (string, error) {
	p, _ := parsePolicy(a[Policy]) // a policy that cannot be read has no such statement
	i := p.find(label)
	if i < 0 {
		return "", awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter Label is invalid. Reason: can't find label.", label)
	}
	if p.statements = slices.Delete(p.statements, i, i+1); len(p.statements) == 0 {
		return "", nil
	}
	return p.text()
}

func (p policy) find(label string) int {
	return slices.IndexFunc(p.statements, func(raw json.RawMessage) bool {
		var s struct{ Sid string }
		return json.Unmarshal(raw, &s) == nil && s.Sid == label
	})
}

func (p policy) text() (_ string, err error) {
	if p.fields["Statement"], err = Marshal(p.statements); err != nil {
		return "", err
	}
	text, err := Marshal(p.fields)
	return string(text), err
}

// oneOrAll is a list as policies write it.
func oneOrAll(all []string) any {
	if len(all) == 1 {
		return all[0]
	}
	return all
}

// Marshal is json.Marshal without HTML escapes.
func Marshal(value any) ([]byte, error) {
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	err := e.Encode(value)
	return bytes.TrimSuffix(out.Bytes(), []byte("\n")), err
}

// SamePolicy reports whether two access, redrive or filter policies differ only in spelling: in whitespace, in the order of keys and
// of alternatives, or in the brackets around a single value.
func SamePolicy(a, b string) bool {
	var x, y any
	return json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal([]byte(b), &y) == nil && canonical(x, "") == canonical(y, "")
}

// canonical returns one spelling of the decoded JSON value of a key.
func canonical(value any, key string) string {
	var parts []string
	switch v := value.(type) {
	case map[string]any:
		for name, field := range v {
			parts = append(parts, strconv.Quote(name)+":"+canonical(field, name))
		}
		slices.Sort(parts)
		return "{" + strings.Join(parts, ",") + "}"
	case []any:
		for _, element := range v {
			parts = append(parts, canonical(element, ""))
		}
		if key != "numeric" { // which lists operators and their operands
			slices.Sort(parts)
			parts = slices.Compact(parts)
		}
		// In a filter policy, the brackets around an object distinguish a condition from a nested key.
		if len(parts) == 1 && (parts[0][0] != '{' || key == "Statement") {
			return parts[0]
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	return fmt.Sprintf("%#v", value)
}

// Encryption describes the cluster's encryption at rest. The zero value is a cluster without it.
type Encryption struct {
	// Active reports whether stored messages are encrypted. It must not block.
	Active func() bool
	// Confirm reports whether every node encrypts them. It fails if a node's setting is unknown.
	Confirm func(context.Context) (bool, error)
	// Simulated accepts and reports encryption attributes without encryption, so that dms dev runs the setup of production.
	Simulated bool
}

func (e Encryption) active() bool { return e.Active != nil && e.Active() }

// Check rejects a request for encryption that the cluster lacks. A request may always repeat the values in stored.
func (e Encryption) Check(ctx context.Context, stored, wanted Attributes) error {
	var name string
	switch {
	case e.Simulated:
		return nil
	case strings.EqualFold(wanted[managedEncryption], "true") && stored[managedEncryption] != "true":
		name = managedEncryption
	case wanted[kmsKey] != "" && wanted[kmsKey] != stored[kmsKey]:
		name = kmsKey
	default:
		return nil
	}
	if e.Confirm != nil {
		if encrypted, err := e.Confirm(ctx); encrypted || err != nil {
			return err
		}
	}
	return awserr.Errorf(awserr.InvalidAttributeValue, "%s requires encryption at rest, which this cluster lacks. Remove the attribute, or ask the operator to set disk.encrypted or disk.encrypted_volume on every node.", name)
}

// Effective drops attributes that claim encryption which the cluster lacks, as accepted by an earlier version or another cluster.
func (e Encryption) Effective(a Attributes) Attributes {
	if e.Simulated || e.active() {
		return a
	}
	all := maps.Clone(a)
	delete(all, kmsKey)
	delete(all, kmsReuse)
	if all[managedEncryption] == "true" {
		all[managedEncryption] = "false"
	}
	return all
}

// Describe is Effective for GetQueueAttributes, which always reports SqsManagedSseEnabled.
func (e Encryption) Describe(a Attributes) Attributes {
	all := Attributes{managedEncryption: strconv.FormatBool(e.active())}
	maps.Copy(all, e.Effective(a))
	return all
}

// Warnings describes each attribute that promises a protection which the service does not provide.
func (a Attributes) Warnings(e Encryption) (all []string) {
	const unencrypted = " is stored but not enforced: the cluster has neither disk.encrypted nor disk.encrypted_volume"
	switch {
	case a[kmsKey] != "" && e.active():
		all = append(all, "KmsMasterKeyId is stored but not used: the cluster encrypts messages with its own key")
	case a[kmsKey] != "":
		all = append(all, kmsKey+unencrypted)
	case a[managedEncryption] == "true" && !e.active():
		all = append(all, managedEncryption+unencrypted)
	}
	return all
}
