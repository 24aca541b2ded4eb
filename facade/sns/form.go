package sns

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dms/facade/sqs"
	"dms/mapping/domain"
)

// Form holds the parameters of a request, or of one list element. sqs.Read has limited their number, and no method copies a
// value or allocates by an index that the client has chosen.
type Form []parameter

type parameter struct{ name, value string }

// NewForm returns the form of a request.
func NewForm(values url.Values) Form {
	f := make(Form, 0, len(values))
	for name := range values {
		f = append(f, parameter{name, values.Get(name)})
	}
	return f
}

func (f Form) lookup(name string) (string, bool) {
	for _, p := range f {
		if p.name == name {
			return p.value, true
		}
	}
	return "", false
}

// Get returns a parameter, or "" if it is absent.
func (f Form) Get(name string) string {
	value, _ := f.lookup(name)
	return value
}

// elements returns the elements NAME.member.N or NAME.entry.N, ordered by N. Clients use both spellings for maps.
func (f Form) elements(name string) ([]Form, error) {
	byIndex := make(map[uint64]Form)
	for _, p := range f {
		first, rest, nested := strings.Cut(p.name, ".")
		if first != name || !nested {
			continue
		}
		kind, rest, _ := strings.Cut(rest, ".")
		digits, field, _ := strings.Cut(rest, ".")
		index, err := strconv.ParseUint(digits, 10, 32)
		if err != nil || kind != "member" && kind != "entry" {
			return nil, Invalid(p.name, "expected %s.member.N or %s.entry.N", name, name)
		}
		if _, repeated := byIndex[index].lookup(field); repeated {
			return nil, Invalid(p.name, "given twice")
		}
		byIndex[index] = append(byIndex[index], parameter{field, p.value})
	}
	if len(byIndex) == 0 {
		return nil, nil
	}
	all := make([]Form, 0, len(byIndex))
	for _, index := range slices.Sorted(maps.Keys(byIndex)) {
		all = append(all, byIndex[index])
	}
	return all, nil
}

// Strings returns a list of strings.
func (f Form) Strings(name string) (all []string, err error) {
	elements, err := f.elements(name)
	for _, e := range elements {
		all = append(all, e.Get(""))
	}
	return all, err
}

func (f Form) pairs(name, key, value string) (map[string]string, error) {
	elements, err := f.elements(name)
	all := make(map[string]string, len(elements))
	for _, e := range elements {
		if _, repeated := all[e.Get(key)]; repeated {
			return nil, Invalid(name, "the key %q is given twice", e.Get(key))
		}
		all[e.Get(key)] = e.Get(value)
	}
	return all, err
}

// Attributes returns the attributes of CreateTopic or Subscribe.
func (f Form) Attributes() (map[string]string, error) { return f.pairs("Attributes", "key", "value") }

// Attribute returns the attribute of SetTopicAttributes or SetSubscriptionAttributes.
func (f Form) Attribute() map[string]string {
	return map[string]string{f.Get("AttributeName"): f.Get("AttributeValue")}
}

// ErrTooManyTags rejects tags above the limit of a topic.
var ErrTooManyTags = sqs.Errorf(TagLimitExceeded, "A topic can have at most %d tags.", domain.MaxSQSTags)

// Tags returns the validated tags, if there are any.
func (f Form) Tags() (sqs.Tags, error) {
	tags, err := f.pairs("Tags", "Key", "Value")
	switch {
	case err != nil || len(tags) == 0:
		return nil, err
	case len(tags) > domain.MaxSQSTags:
		return nil, ErrTooManyTags
	}
	return tags, sqs.Tags(tags).Check()
}
