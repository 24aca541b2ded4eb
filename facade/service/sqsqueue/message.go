package sqsqueue

import (
	"crypto/md5" //nolint:gosec // the checksum that SQS defines
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/xml"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dms/facade/aws/awserr"
)

// MessageAttribute is a typed attribute of a message.
type MessageAttribute struct {
	DataType    string  `json:"DataType" xml:"DataType"`
	StringValue *string `json:"StringValue,omitzero" xml:"StringValue,omitempty"`
	BinaryValue []byte  `json:"BinaryValue,omitempty" xml:"-"`
}

// MarshalXML implements xml.Marshaler, since binary values are base64 there, too.
func (a MessageAttribute) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	type plain MessageAttribute
	return e.EncodeElement(struct {
		plain
		Binary base64Text `xml:"BinaryValue,omitempty"`
	}{plain(a), a.BinaryValue}, start)
}

// MessageAttributes are those of one message.
type MessageAttributes map[string]MessageAttribute

func (a MessageAttributes) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	return encodeMap(e, start, a, "Name")
}

const (
	maxAttributes = 10
	longestName   = 256
	// TraceHeader is the only system attribute that a message can be sent with.
	TraceHeader = "AWSTraceHeader"
)

// CheckBody rejects texts that XML could not carry.
func CheckBody(body string) error {
	if body == "" {
		return awserr.Errorf(awserr.MissingParameter, "The request must contain the parameter MessageBody.")
	}
	if !IsText(body) {
		return awserr.Errorf(awserr.InvalidMessageContents, "Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF")
	}
	return nil
}

// IsText reports whether a string is UTF-8 that XML can carry.
func IsText(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' && ForbiddenInXML(rune(c)) {
			return false
		}
	}
	return utf8.ValidString(s) && !strings.Contains(s, "\ufffe") && !strings.Contains(s, "\uffff")
}

// ForbiddenInXML reports whether XML cannot carry a character.
func ForbiddenInXML(r rune) bool {
	return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF
}

// Check validates the attributes of a message.
func (a MessageAttributes) Check() error {
	if len(a) > maxAttributes {
		return awserr.Errorf(awserr.InvalidParameterValue, "Number of message attributes [%d] exceeds the allowed maximum [%d].", len(a), maxAttributes)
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
	if IsReserved(name) && name != Delay && name != DeliverAt {
		return awserr.Errorf(awserr.InvalidParameterValue, "The message attribute name %q is invalid: the prefix DMS. is reserved for %s and %s.", name, Delay, DeliverAt)
	}
	lower := strings.ToLower(name[:min(len(name), longestName)])
	good := name != "" && len(name) <= longestName && !strings.HasPrefix(name, ".") && !strings.HasSuffix(name, ".") && !strings.Contains(name, "..") &&
		!strings.HasPrefix(lower, "aws.") && !strings.HasPrefix(lower, "amazon.") &&
		!strings.ContainsFunc(name, func(r rune) bool {
			return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.", r)
		})
	if !good {
		return awserr.Errorf(awserr.InvalidParameterValue, "The message attribute name %q is invalid: it may have letters, digits, '_', '-' and '.', must not begin or end with '.', and must not begin with AWS. or Amazon.", name)
	}
	return nil
}

func (a MessageAttribute) check(name string) error {
	kind, _, _ := strings.Cut(a.DataType, ".")
	invalid := func(why string) error {
		return awserr.Errorf(awserr.InvalidParameterValue, "The message attribute '%s' %s", name, why)
	}
	switch {
	case a.DataType == "" || len(a.DataType) > longestName || !utf8.ValidString(a.DataType) || !slices.Contains([]string{"String", "Number", "Binary"}, kind):
		return invalid("has an invalid message attribute type, the set of supported type prefixes is Binary, Number, and String.")
	case kind == "Binary" && len(a.BinaryValue) == 0, kind != "Binary" && a.Text() == "":
		return awserr.Errorf(awserr.InvalidParameterValue, "Message (user) attribute '%s' must contain a non-empty value of type '%s'.", name, kind)
	case kind == "Binary" && a.StringValue != nil, kind != "Binary" && a.BinaryValue != nil:
		return invalid("has a value of another type.")
	case kind != "Binary" && !IsText(a.Text()):
		return invalid("has characters that are not allowed.")
	case kind == "Number" && !IsNumber(a.Text()):
		return awserr.Errorf(awserr.InvalidParameterValue, "Could not cast message attribute '%s' value to number.", name)
	}
	return nil
}

// IsNumber accepts finite decimal numbers. ParseFloat alone also accepts "NaN", "Inf" and hexadecimal.
func IsNumber(text string) bool {
	_, err := strconv.ParseFloat(text, 64)
	return err == nil && strings.Trim(text, "0123456789+-.eE") == ""
}

// Size is how many bytes count towards the size of a message.
func (a MessageAttributes) Size() (size int) {
	for name, one := range a {
		size += len(name) + len(one.DataType) + len(one.Text()) + len(one.BinaryValue)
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

// base64Text is a blob, as it stands in XML.
type base64Text []byte

func (b base64Text) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, b), nil
}

// BodyMD5 is the checksum of a message's body.
func BodyMD5(body string) string {
	h := md5.New()
	var chunk [512]byte // converting the body would copy it to the heap
	for body != "" {
		n := copy(chunk[:], body)
		h.Write(chunk[:n])
		body = body[n:]
	}
	return hex.EncodeToString(h.Sum(chunk[:0]))
}

// MD5 is the checksum of attributes, "" if there are none. Lengths are of bytes.
func (a MessageAttributes) MD5() string {
	if len(a) == 0 {
		return ""
	}
	h := md5.New()
	add := func(b []byte) {
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(b))))
		h.Write(b)
	}
	for _, name := range slices.Sorted(maps.Keys(a)) {
		one := a[name]
		add([]byte(name))
		add([]byte(one.DataType))
		if strings.HasPrefix(one.DataType, "Binary") {
			h.Write([]byte{2})
			add(one.BinaryValue)
		} else {
			h.Write([]byte{1})
			add([]byte(one.Text()))
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

// Text returns the string value, or "".
func (a MessageAttribute) Text() string {
	if a.StringValue == nil {
		return ""
	}
	return *a.StringValue
}

// MaxTrace limits the bytes of an AWSTraceHeader.
const MaxTrace = 4096

// TraceOf returns the trace from a request's headers, provided that it is text.
func TraceOf(h http.Header) string {
	if trace := h.Get("X-Amzn-Trace-Id"); len(trace) <= MaxTrace && IsText(trace) {
		return trace
	}
	return ""
}
