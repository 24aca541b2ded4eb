// Package filter decides whether a search or a group's filter selects a message: by its tags, its attributes, the text of its body, or
// an expression in the Common Expression Language.
package filter

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/mapping/filter/expression"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
)

// Message is what a search can use of a message.
type Message struct {
	Sequence    uint64
	Unnumbered  bool // Sequence is unknown
	ID          string
	Sent        time.Time
	MessageTags []string
	Payload     []byte
	Reason      string // of a dead letter
}

// Filter is a compiled search. Several goroutines may use it.
type Filter struct {
	search domain.Search
	text   string // in lower case
	expr   *expression.Program
}

// Compile checks a new search. Its errors are for the author of the search.
func Compile(s domain.Search) (*Filter, error) { return prepare(s, expression.Compile) }

// Load prepares a stored search. It skips the checks for new expressions, which can be stricter than those that accepted this one.
func Load(s domain.Search) (*Filter, error) { return prepare(s, expression.Load) }

func prepare(s domain.Search, compile func(string) (*expression.Program, error)) (_ *Filter, err error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	f := &Filter{search: s, text: strings.ToLower(s.Text)}
	if s.Filter == "" {
		return f, nil
	}
	switch f.expr, err = compile(s.Filter); {
	case errors.As(err, new(expression.NotBoolean)):
		return nil, errcode.Errorf(errcode.BadParameters, "%v", err)
	case err != nil && strings.ContainsAny(s.Filter, textfile.TypographicQuotes):
		return nil, errcode.Errorf(errcode.BadParameters, `invalid filter: %v; it has typographic quotes, but only " and ' delimit a string`, err)
	case err != nil:
		return nil, errcode.Errorf(errcode.BadParameters, "invalid filter: %v", err)
	}
	return f, nil
}

// HasExpression reports whether the search includes a CEL expression.
func (f *Filter) HasExpression() bool { return f.expr != nil }

type parts struct {
	Body       json.RawMessage            `json:"body"`
	Attributes map[string]json.RawMessage `json:"attributes"`
	GroupKey   string                     `json:"group_key"`
}

// Matches reports whether the search finds the message. Only the cost limit is an error; Evaluate reports other expression failures.
func (f *Filter) Matches(ctx context.Context, m Message) (bool, error) {
	v, err := f.Evaluate(ctx, m, false)
	if v.OverLimit {
		err = OverLimit(m.Sequence)
	}
	return v.Matches, err
}

// OverLimit is the error that ends a search whose expression exceeded the cost limit on a message.
func OverLimit(sequence uint64) error {
	return errcode.Errorf(errcode.BadParameters, "%v on message %d", domain.ErrFilterCost, sequence)
}

// Evaluate applies the search to a message, and fails only if the context ends. With explain, the verdict says why it did not match.
func (f *Filter) Evaluate(ctx context.Context, m Message, explain bool) (domain.Verdict, error) {
	for _, l := range f.search.MessageTags {
		if !slices.Contains(m.MessageTags, l) {
			return domain.Verdict{}, nil
		}
	}
	if len(f.search.Attributes) == 0 && f.text == "" && f.expr == nil {
		return domain.Verdict{Matches: true}, nil
	}
	var p parts
	if err := json.Unmarshal(m.Payload, &p); err != nil {
		return domain.Verdict{Failed: true, Reason: "the stored message cannot be read"}, nil
	}
	for _, a := range f.search.Attributes {
		if v, ok := p.Attributes[a.Name]; !ok || text(v) != a.Value {
			return domain.Verdict{}, nil
		}
	}
	if found := f.text == "" || holds(p.Body, f.text); !found || f.expr == nil {
		return domain.Verdict{Matches: found}, nil
	}
	return f.expr.Evaluate(ctx, expression.Message{
		Body: p.Body, Attributes: p.Attributes, MessageTags: m.MessageTags, GroupKey: p.GroupKey, ID: m.ID, Sequence: m.Sequence, Sent: m.Sent,
		Size: len(m.Payload), Reason: m.Reason, Unnumbered: m.Unnumbered,
	}, explain)
}
