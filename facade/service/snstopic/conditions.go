package snstopic

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"

	"dms/mapping/domain"
)

// condition tests a string, a float64, a bool or nil. Its caller has paid for one pass over a string.
type condition func(m *domain.Meter, value any) bool

func (l *leaf) add(element any) error {
	switch element := element.(type) {
	case []any:
		return errors.New("a value must not be an array")
	case map[string]any:
		name, operand, ok := onlyField(element)
		if !ok {
			return errors.New("an object must have exactly one operator")
		}
		if name == "exists" && operand == false {
			l.ifAbsent = true
			return nil
		}
		c, err := parseOperator(name, operand)
		l.conditions = append(l.conditions, c)
		return err
	}
	l.exact[element] = true
	return nil
}

// onlyField returns the field of an object that has exactly one.
func onlyField(value any) (name string, operand any, ok bool) {
	object, _ := value.(map[string]any)
	for name, operand := range object {
		return name, operand, len(object) == 1
	}
	return "", nil, false
}

func parseOperator(name string, operand any) (condition, error) {
	switch name {
	case "exists":
		if operand != true {
			return nil, errors.New("exists requires true or false")
		}
		return func(_ *domain.Meter, value any) bool { return value != nil }, nil
	case "numeric":
		return parseNumeric(operand)
	case "anything-but":
		excluded, err := parseExcluded(operand)
		return func(m *domain.Meter, value any) bool { return !excluded(m, value) }, err
	case "cidr":
		return parseCIDR(operand)
	}
	if inner, text, ok := onlyField(operand); ok && inner == ignoringCase && caselessOperators[name] != nil {
		return parseText(name, caselessOperators[name], text)
	}
	if textOperators[name] == nil {
		return nil, fmt.Errorf("unsupported operator %q", name)
	}
	return parseText(name, textOperators[name], operand)
}

func parseText(name string, operator textOperator, operand any) (condition, error) {
	text, ok := operand.(string)
	if !ok {
		return nil, fmt.Errorf("%s requires a string", name)
	}
	test, err := operator(text)
	return onStrings(test), err
}

func onStrings(test textTest) condition {
	return func(m *domain.Meter, value any) bool {
		text, ok := value.(string)
		return ok && test(m, text)
	}
}

func parseCIDR(operand any) (condition, error) {
	text, _ := operand.(string)
	network, err := netip.ParsePrefix(text)
	if err != nil {
		return nil, errors.New(`cidr requires a network such as "10.0.0.0/24"`)
	}
	return onStrings(func(m *domain.Meter, value string) bool {
		if !m.Spend(4 + len(value)/8) {
			return false
		}
		address, err := netip.ParseAddr(value)
		return err == nil && network.Contains(address)
	}), nil
}

var errAnythingBut = errors.New(
	"anything-but requires a string, a number or a non-empty array of those, or prefix, suffix, equals-ignore-case or wildcard with such strings")

func parseExcluded(operand any) (condition, error) {
	if name, texts, ok := onlyField(operand); ok && textOperators[name] != nil {
		return parseExcludedTexts(name, oneOrMany(texts))
	}
	excluded := make(map[any]bool)
	for _, value := range oneOrMany(operand) {
		switch value.(type) {
		case string, float64:
			excluded[value] = true
		default:
			return nil, errAnythingBut
		}
	}
	return func(m *domain.Meter, value any) bool {
		text, _ := value.(string)
		return m.Spend(len(text)/comparedPerStep) && excluded[value]
	}, nil
}

func parseExcludedTexts(name string, operands []any) (_ condition, err error) {
	all := make([]condition, len(operands))
	for i, operand := range operands {
		if all[i], err = parseText(name, textOperators[name], operand); err != nil {
			return nil, err
		}
	}
	return func(m *domain.Meter, value any) bool {
		return slices.ContainsFunc(all, func(c condition) bool { return !m.Spend(1) || c(m, value) })
	}, nil
}

func oneOrMany(operand any) []any {
	if list, _ := operand.([]any); len(list) > 0 {
		return list
	}
	return []any{operand}
}

var errNumeric = errors.New(`numeric requires one comparison, or a lower and then a higher bound, such as [">", 0, "<=", 5]`)

// parseNumeric reduces the comparisons to a closed interval.
func parseNumeric(operand any) (condition, error) {
	list, _ := operand.([]any)
	isRange := len(list) == 4 && (list[0] == ">" || list[0] == ">=") && (list[2] == "<" || list[2] == "<=")
	if len(list) != 2 && !isRange {
		return nil, errNumeric
	}
	low, high := math.Inf(-1), math.Inf(1)
	for ; len(list) > 0; list = list[2:] {
		bound, ok := list[1].(float64)
		switch list[0] {
		case "=":
			low, high = bound, bound
		case ">=":
			low = bound
		case ">":
			low = math.Nextafter(bound, math.Inf(1))
		case "<=":
			high = bound
		case "<":
			high = math.Nextafter(bound, math.Inf(-1))
		default:
			ok = false
		}
		if !ok || low > high {
			return nil, errNumeric
		}
	}
	return func(_ *domain.Meter, value any) bool {
		n, ok := value.(float64)
		return ok && low <= n && n <= high
	}, nil
}
