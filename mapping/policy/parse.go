package policy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxStatements is more than a policy of the maximum size can have, unless they are incomplete.
const maxStatements = 1000

// parse returns the statements of a policy. It represents a malformed document by one statement with a problem.
func parse(s Source) (all []statement) {
	list, err := statementsOf([]byte(s.Text))
	if err != nil {
		return []statement{{name: "#1", text: s.Text, deny: mentionsDeny(s.Text), problem: err, malformed: true, wholeDocument: true}}
	}
	var budget wildcardBudget
	for i, raw := range list {
		var compact bytes.Buffer
		_ = json.Compact(&compact, raw) // it has been decoded
		st := statement{name: fmt.Sprintf("#%d", i+1), text: compact.String()}
		st.problem = st.parse(s, &budget)
		all = append(all, st)
	}
	return all
}

func mentionsDeny(text string) bool { return strings.Contains(strings.ToLower(text), "deny") }

func statementsOf(text []byte) (list []json.RawMessage, _ error) {
	elements, err := elementsOf(text, "Version", "Id", "Statement")
	switch raw := elements["Statement"]; {
	case raw == nil && (elements["Policy"] != nil || elements["Attributes"] != nil):
		return nil, errors.New(`it has attributes, not a policy: pass only the value of "Policy", with "Statement" at its top level`)
	case err != nil || len(elements) == 0: // Terraform removes a policy with {}
		return nil, err
	case raw == nil || string(raw) == "null":
		return nil, errors.New(`the element "Statement" is missing`)
	case raw[0] == '{': // a single statement needs no list
		return []json.RawMessage{raw}, nil
	case json.Unmarshal(raw, &list) != nil:
		return nil, errors.New(`"Statement" must be an object or a list`)
	case len(list) > maxStatements:
		return nil, fmt.Errorf("the policy has more than %d statements", maxStatements)
	}
	return list, nil
}

func (st *statement) parse(s Source, budget *wildcardBudget) error {
	e, err := elementsOf([]byte(st.text), "Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition")
	var sid, effect string
	if json.Unmarshal(e["Sid"], &sid) == nil && sid != "" {
		st.name = strings.Trim(fmt.Sprintf("%.100q", sid), `"`)
	}
	if json.Unmarshal(e["Effect"], &effect) != nil || effect != "Allow" && effect != "Deny" {
		st.malformed, st.deny = true, e["Effect"] != nil || mentionsDeny(st.text)
		return cmp.Or(err, errors.New(`"Effect" must be "Allow" or "Deny"`))
	}
	if st.deny = effect == "Deny"; err != nil {
		st.deny = st.deny || strings.Contains(st.text, `"Deny"`) // as a second Effect
		return err
	}
	principal, not, err := either(e, "Principal")
	if err == nil {
		st.principals, err = parsePrincipals(principal.value, not)
		st.accounts = st.principals.named()
	}
	return cmp.Or(err, st.parseActions(e, budget), st.parseResources(e, s, budget), st.parseConditions(e["Condition"], budget))
}

func (st *statement) parseActions(e map[string]json.RawMessage, budget *wildcardBudget) error {
	f, not, err := either(e, "Action")
	if err != nil {
		return err
	}
	patterns, err := budget.texts(f)
	var unknown []string
	for _, pattern := range patterns {
		set := actionsMatching(pattern)
		switch {
		case set != 0:
		case st.deny == not:
			unknown = append(unknown, pattern)
		default: // errs towards denying
			if set = actionsMatching(strings.TrimSuffix(pattern, "Batch")); set == 0 {
				return fmt.Errorf("%.64q is not an action of SQS or SNS", pattern)
			}
		}
		st.actions |= set
	}
	for _, pattern := range unknown {
		if coveredBySingle := actionsMatching(strings.TrimSuffix(pattern, "Batch"))&st.actions != 0; !coveredBySingle {
			st.addMistake("%.64q is not an action that policies of SQS or SNS can name", pattern)
		}
	}
	if not {
		st.actions = ^st.actions
	}
	return err
}

func (st *statement) parseResources(e map[string]json.RawMessage, s Source, budget *wildcardBudget) error {
	if e["Resource"] == nil && e["NotResource"] == nil {
		return nil // the queue or topic that has the policy
	}
	f, not, err := either(e, "Resource")
	if err != nil {
		return err
	}
	patterns, err := budget.texts(f)
	st.elsewhere = slices.ContainsFunc(patterns, func(pattern string) bool { return s.matches(pattern, st.deny) }) == not
	return err
}

func (st *statement) parseConditions(raw json.RawMessage, budget *wildcardBudget) error {
	if raw == nil {
		return nil
	}
	blocks, err := fields(raw)
	if err != nil {
		return fmt.Errorf(`"Condition": %w`, err)
	}
	for _, block := range blocks {
		tested, err := fields(block.value)
		if err != nil {
			return fmt.Errorf("%.64q: %w", block.name, err)
		}
		for _, f := range tested {
			c, err := parseCondition(block.name, f, budget)
			if err != nil {
				return err
			}
			st.conditions, st.accounts = append(st.conditions, c), append(st.accounts, c.accounts...)
			if c.shortARN != "" {
				st.addMistake("%.128q matches no ARN, because an ARN has six parts and a wildcard does not cross a colon", c.shortARN)
			}
		}
	}
	return nil
}

// maxMistakes limits the warnings about one statement.
const maxMistakes = 5

func (st *statement) addMistake(format string, value string) {
	if len(st.mistakes) < maxMistakes {
		st.mistakes = append(st.mistakes, fmt.Sprintf(format, value))
	}
}

// either returns an element or its negated form, of which exactly one must be present.
func either(e map[string]json.RawMessage, name string) (_ field, not bool, _ error) {
	switch positive, negative := e[name], e["Not"+name]; {
	case (positive == nil) == (negative == nil):
		return field{}, false, fmt.Errorf("it needs either %q or %q", name, "Not"+name)
	case positive == nil:
		return field{"Not" + name, negative}, true, nil
	default:
		return field{name, positive}, false, nil
	}
}

type field struct {
	name  string
	value json.RawMessage
}

// fields returns the fields of a JSON object in their order, also with the error for a repeated name, which a map would hide.
func fields(raw []byte) (all []field, repeated error) {
	d, seen := json.NewDecoder(bytes.NewReader(raw)), make(map[string]bool)
	if open, err := d.Token(); err != nil || open != json.Delim('{') {
		return nil, errors.New("expected a JSON object")
	}
	for d.More() {
		token, err := d.Token()
		var f field
		if f.name, _ = token.(string); err != nil || d.Decode(&f.value) != nil {
			return nil, errors.New("invalid JSON")
		}
		if seen[f.name] {
			repeated = fmt.Errorf("%.64q is given twice", f.name)
		}
		all, seen[f.name] = append(all, f), true
	}
	return all, repeated
}

// elementsOf returns the fields of an object by name, also with the error for an unknown name.
func elementsOf(raw []byte, known ...string) (map[string]json.RawMessage, error) {
	all, err := fields(raw)
	elements := make(map[string]json.RawMessage, len(all))
	for _, f := range all {
		if elements[f.name] = f.value; !slices.Contains(known, f.name) {
			err = fmt.Errorf("the element %.64q is unknown", f.name)
		}
	}
	return elements, err
}

// texts returns a value, or a list of at least one. Booleans and numbers count as their text.
func texts(f field) (all []string, _ error) {
	var list []json.RawMessage
	if json.Unmarshal(f.value, &list) != nil {
		list = []json.RawMessage{f.value}
	}
	for _, raw := range list {
		text := string(raw)
		if raw[0] == '"' {
			_ = json.Unmarshal(raw, &text) // it has been decoded
		} else if strings.ContainsAny(text[:1], "{[n") {
			return nil, fmt.Errorf("%.64q must be a string or a list of strings", f.name)
		}
		if strings.Contains(text, "${") {
			return nil, fmt.Errorf("the policy variable in %.64q is not supported", text)
		}
		all = append(all, text)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%.64q has no value", f.name)
	}
	return all, nil
}
