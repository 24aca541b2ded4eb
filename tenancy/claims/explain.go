package claims

import (
	"errors"

	"dms/tenancy"
)

// evaluationError is the failure of an expression. Its detail is CEL's message, which can quote claims and must not be logged.
type evaluationError struct{ text, detail string }

func (e evaluationError) Error() string { return e.text }

// Describe returns the text of an error of this package, with details that can quote claims.
func Describe(err error) string {
	if e, ok := errors.AsType[evaluationError](err); ok {
		return err.Error() + " (" + e.detail + ")"
	}
	return err.Error()
}

// RuleResult is the outcome of one rule.
type RuleResult struct {
	Name       string // such as "rules[0]"
	Expression string
	Err        error // nil if the rule is true
}

// Explain evaluates every rule, and then maps the claims to an identity even if a rule has failed.
// The result is for diagnosis only; use Identity to authenticate a caller.
func (m *Mapping) Explain(payload []byte) ([]RuleResult, tenancy.Identity, error) {
	claims, err := parse(payload)
	if err != nil {
		return nil, tenancy.Identity{}, err
	}
	results := make([]RuleResult, len(m.rules))
	for i, r := range m.rules {
		results[i] = RuleResult{r.field, r.ast.Source().Content(), r.check(claims)}
	}
	id, err := m.identity(claims)
	return results, id, err
}
