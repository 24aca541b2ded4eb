package domain

import (
	"slices"
	"strings"
	"unicode/utf8"

	"dms/tenancy/base/errcode"
)

// Published limits of resource tags.
const (
	MaxTags         = 10
	MaxSQSTags      = 50
	maxTagKey       = 36
	maxTagValue     = 43
	maxSearchTagKey = 127
	maxSearchTagVal = 255
)

// Tag is a resource tag of a queue. It is unrelated to message tags.
type Tag struct{ Key, Value string }

// TagValues is a tag key of a project with all its values, sorted.
type TagValues struct {
	Key    string
	Values []string
}

func (t Tag) Validate() error {
	if err := ValidateTagKey(t.Key); err != nil {
		return err
	}
	if utf8.RuneCountInString(t.Value) > maxTagValue {
		return errcode.Errorf(errcode.BadTagValue, "a tag value must have at most 43 characters")
	}
	if !tagChars(t.Value) {
		return errcode.Errorf(errcode.BadTagValChars, `a tag value must not contain control characters or any of = * < > \ , | /`)
	}
	return nil
}

// ValidateTagKey checks a tag key: 1 to 36 characters, none of = * < > \ , | / or ASCII 0 to 31.
func ValidateTagKey(key string) error {
	if n := utf8.RuneCountInString(key); n < 1 || n > maxTagKey {
		return errcode.Errorf(errcode.BadTagKey, "a tag key must have 1 to 36 characters")
	}
	if !tagChars(key) {
		return errcode.Errorf(errcode.BadTagKeyChars, `a tag key must not contain control characters or any of = * < > \ , | /`)
	}
	return nil
}

func tagChars(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return r < 32 || strings.ContainsRune(`=*<>\,|/`, r)
	})
}

// TagQuery finds queues by their tags. An entry without values matches any value.
type TagQuery struct {
	All, Any, NotAll, NotAny []TagValues
	NameContains             string
}

// Validate checks the limits of a search, and that no list has a key twice.
func (q TagQuery) Validate() error {
	for _, list := range [][]TagValues{q.All, q.Any, q.NotAll, q.NotAny} {
		if len(list) > MaxTags {
			return errcode.Errorf(errcode.TooManyTags, "at most 10 tag keys may be given")
		}
		seen := make(map[string]bool, len(list))
		for _, t := range list {
			if err := t.Validate(); err != nil {
				return err
			}
			if seen[t.Key] {
				return errcode.Errorf(errcode.DuplicateTag, "tag key %q is given twice", t.Key)
			}
			seen[t.Key] = true
		}
	}
	return nil
}

func (t TagValues) Validate() error {
	if n := utf8.RuneCountInString(t.Key); n < 1 || n > maxSearchTagKey {
		return errcode.Errorf(errcode.BadTagKey, "a tag key of a search must have 1 to 127 characters")
	}
	if len(t.Values) > MaxTags {
		return errcode.Errorf(errcode.TooManyTags, "at most 10 values may be given for a tag key")
	}
	for _, v := range t.Values {
		if utf8.RuneCountInString(v) > maxSearchTagVal {
			return errcode.Errorf(errcode.BadTagValue, "a tag value of a search must have at most 255 characters")
		}
	}
	return nil
}

// Matches reports whether the search finds a queue with this name and these tags.
func (q TagQuery) Matches(name string, tags []Tag) bool {
	if !strings.Contains(strings.ToLower(name), strings.ToLower(q.NameContains)) {
		return false
	}
	hits := func(list []TagValues) (n int) {
		for _, want := range list {
			if slices.ContainsFunc(tags, func(t Tag) bool {
				return t.Key == want.Key && (len(want.Values) == 0 || slices.Contains(want.Values, t.Value))
			}) {
				n++
			}
		}
		return n
	}
	return hits(q.All) == len(q.All) &&
		(len(q.Any) == 0 || hits(q.Any) > 0) &&
		(len(q.NotAll) == 0 || hits(q.NotAll) < len(q.NotAll)) &&
		hits(q.NotAny) == 0
}

// TaggedQueue is one result of a search by tags.
type TaggedQueue struct {
	Queue QueueID
	Name  string
	Tags  []Tag
}

// TagRemoval removes a tag by its key. If Value is given, the value must be the same.
type TagRemoval struct {
	Key   string
	Value *string
}
