package snstopic

import (
	"errors"
	"strings"
	"unicode/utf8"

	"dms/mapping/domain"
)

// textTest tests a string, and pays for it.
type textTest func(m *domain.Meter, value string) bool

type textOperator func(operand string) (textTest, error)

const ignoringCase = "equals-ignore-case"

var (
	textOperators = map[string]textOperator{
		"prefix": comparing(strings.HasPrefix, comparedPerStep), "suffix": comparing(strings.HasSuffix, comparedPerStep),
		ignoringCase: comparing(strings.EqualFold, 1), "wildcard": parseWildcard,
	}
	// caselessOperators are written as {"prefix": {"equals-ignore-case": "a"}}.
	caselessOperators = map[string]textOperator{"prefix": comparing(hasPrefixFold, 1), "suffix": comparing(hasSuffixFold, 1)}
)

// comparing builds an operator from a test whose work is limited by the length of the operand.
func comparing(test func(value, operand string) bool, bytesPerStep int) textOperator {
	return func(operand string) (textTest, error) {
		return func(m *domain.Meter, value string) bool {
			return m.Spend(len(operand)/bytesPerStep) && test(value, operand)
		}, nil
	}
}

// hasPrefixFold counts characters, because the cases of a letter can differ in length.
func hasPrefixFold(value, prefix string) bool {
	end := 0
	for range prefix {
		_, width := utf8.DecodeRuneInString(value[end:])
		end += width
	}
	return strings.EqualFold(value[:end], prefix)
}

func hasSuffixFold(value, suffix string) bool {
	start := len(value)
	for range suffix {
		_, width := utf8.DecodeLastRuneInString(value[:start])
		start -= width
	}
	return strings.EqualFold(value[start:], suffix)
}

// parseWildcard compiles a pattern in which * stands for any text.
func parseWildcard(pattern string) (textTest, error) {
	parts, err := splitAtWildcards(pattern)
	if err != nil {
		return nil, err
	}
	first, last := parts[0], parts[len(parts)-1]
	return func(m *domain.Meter, value string) bool {
		if !m.Spend(1 + len(pattern)/comparedPerStep) {
			return false
		}
		rest, ok := strings.CutPrefix(value, first)
		if !ok || len(parts) == 1 {
			return ok && rest == ""
		}
		for _, part := range parts[1 : len(parts)-1] {
			if !m.Spend(1 + len(rest)/16*(1+len(part)/64)) { // in the worst case, a long part is compared at every position
				return false
			}
			if _, rest, ok = strings.Cut(rest, part); !ok {
				return false
			}
		}
		return strings.HasSuffix(rest, last)
	}, nil
}

func splitAtWildcards(pattern string) (parts []string, err error) {
	var part []byte
	for i := 0; i < len(pattern); i++ {
		switch rest := pattern[i:]; {
		case strings.HasPrefix(rest, `\*`), strings.HasPrefix(rest, `\\`):
			i++
			part = append(part, pattern[i])
		case rest[0] == '\\' || strings.HasPrefix(rest, "**"):
			return nil, errors.New(`wildcard requires a pattern without "**", in which a backslash escapes only "*" or a backslash`)
		case rest[0] == '*':
			parts, part = append(parts, string(part)), part[:0]
		default:
			part = append(part, rest[0])
		}
	}
	return append(parts, string(part)), nil
}
