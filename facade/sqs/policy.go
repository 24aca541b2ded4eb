package sqs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Policies are kept and shown, and permit nothing: a caller's permissions depend on its access key.

// policy preserves the fields and statements that it does not change.
type policy struct {
	fields     map[string]json.RawMessage
	statements []json.RawMessage
}

var errInvalidPolicy = Errorf(InvalidAttributeValue, "Invalid value for the parameter Policy.")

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
}

const maxActions = 7

// AddPermission returns the policy with one more statement. arn names a queue or an SNS topic.
func (a Attributes) AddPermission(arn string, in PermissionInput) (string, error) {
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
		return "", Errorf(MissingParameter, "The request must contain the parameters Label, AWSAccountIds and Actions.")
	case service == "SQS" && len(in.Actions) > maxActions:
		return "", Errorf(OverLimit, "%d Actions were found, maximum allowed is %d.", len(in.Actions), maxActions)
	case p.find(in.Label) >= 0:
		return "", Errorf(InvalidParameterValue, "Value %s for parameter Label is invalid. Reason: Already exists.", in.Label)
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
		return "", Errorf(InvalidParameterValue, "Value %s for parameter Label is invalid. Reason: can't find label.", label)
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
	if p.fields["Statement"], err = appendJSON(nil, p.statements); err != nil {
		return "", err
	}
	text, err := appendJSON(nil, p.fields)
	return string(text), err
}

// oneOrAll is a list as policies write it.
func oneOrAll(all []string) any {
	if len(all) == 1 {
		return all[0]
	}
	return all
}
