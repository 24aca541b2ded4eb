package sqs

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dms/facade/jsonstring"
)

const (
	maxAttributes = 10
	longestName   = 256
	// TraceHeader is the only system attribute that a message can be sent with.
	TraceHeader = "AWSTraceHeader"
)

// CheckBody rejects texts that XML could not carry.
func CheckBody(body string) error {
	if body == "" {
		return Errorf(MissingParameter, "The request must contain the parameter MessageBody.")
	}
	if !isText(body) {
		return Errorf(InvalidMessageContents, "Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF")
	}
	return nil
}

func isText(s string) bool {
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if r == utf8.RuneError && size == 1 || forbiddenInXML(r) {
			return false
		}
		if s = s[size:]; size == 1 {
			s = s[jsonstring.Plain(s):]
		}
	}
	return true
}

func forbiddenInXML(r rune) bool {
	return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF
}

// Check validates the attributes of a message.
func (a MessageAttributes) Check() error {
	if len(a) > maxAttributes {
		return Errorf(InvalidParameterValue, "Number of message attributes [%d] exceeds the allowed maximum [%d].", len(a), maxAttributes)
	}
	for name, one := range a {
		if err := checkAttributeName(name); err != nil {
			return err
		}
		if err := one.check(name); err != nil {
			return err
		}
	}
	return nil
}

func checkAttributeName(name string) error {
	lower := strings.ToLower(name[:min(len(name), longestName)])
	good := name != "" && len(name) <= longestName && !strings.HasPrefix(name, ".") && !strings.HasSuffix(name, ".") && !strings.Contains(name, "..") &&
		!strings.HasPrefix(lower, "aws.") && !strings.HasPrefix(lower, "amazon.") &&
		!strings.ContainsFunc(name, func(r rune) bool {
			return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.", r)
		})
	if !good {
		return Errorf(InvalidParameterValue, "The message attribute name %q is invalid: it may have letters, digits, '_', '-' and '.', must not begin or end with '.', and must not begin with AWS. or Amazon.", name)
	}
	return nil
}

func (a MessageAttribute) check(name string) error {
	kind, _, _ := strings.Cut(a.DataType, ".")
	invalid := func(why string) error {
		return Errorf(InvalidParameterValue, "The message attribute '%s' %s", name, why)
	}
	switch {
	case a.DataType == "" || len(a.DataType) > longestName || !utf8.ValidString(a.DataType) || !slices.Contains([]string{"String", "Number", "Binary"}, kind):
		return invalid("has an invalid message attribute type, the set of supported type prefixes is Binary, Number, and String.")
	case kind == "Binary" && len(a.BinaryValue) == 0, kind != "Binary" && a.text() == "":
		return Errorf(InvalidParameterValue, "Message (user) attribute '%s' must contain a non-empty value of type '%s'.", name, kind)
	case kind == "Binary" && a.StringValue != nil, kind != "Binary" && a.BinaryValue != nil:
		return invalid("has a value of another type.")
	case kind != "Binary" && !isText(a.text()):
		return invalid("has characters that are not allowed.")
	}
	return nil
}

// Size is how many bytes count towards the size of a message.
func (a MessageAttributes) Size() (size int) {
	for name, one := range a {
		size += len(name) + len(one.DataType) + len(one.text()) + len(one.BinaryValue)
	}
	return size
}

// Select returns the attributes that a receiver has requested: by name, by a prefix such as "abc.*", or all.
func (a MessageAttributes) Select(names []string) MessageAttributes {
	some := make(MessageAttributes)
	for name, one := range a {
		if slices.ContainsFunc(names, func(want string) bool {
			start, isPrefix := strings.CutSuffix(want, ".*")
			return want == "All" || want == "*" || want == name || isPrefix && strings.HasPrefix(name, start)
		}) {
			some[name] = one
		}
	}
	return some
}
