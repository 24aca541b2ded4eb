package sns

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strings"
)

// condition tests a string, a float64, a bool or nil.
type condition func(value any) bool

var stringOperators = map[string]func(value, operand string) bool{
	"prefix": strings.HasPrefix, "suffix": strings.HasSuffix, "equals-ignore-case": strings.EqualFold,
}

// parseCondition compiles one element of a key's array, other than {"exists": false}.
func parseCondition(element any) (condition, error) {
	switch element := element.(type) {
	case []any:
		return nil, errors.New("a value must not be an array")
	case map[string]any:
		for name, operand := range element {
			if len(element) == 1 {
				return parseOperator(name, operand)
			}
		}
		return nil, errors.New("an object must have exactly one operator")
	}
	return func(value any) bool { return value == element }, nil
}

func parseOperator(name string, operand any) (condition, error) {
	text, isText := operand.(string)
	switch name {
	case "exists":
		if _, ok := operand.(bool); !ok {
			return nil, errors.New("exists requires true or false")
		}
		return func(any) bool { return true }, nil
	case "numeric":
		return parseNumeric(operand)
	case "anything-but":
		excluded, err := parseExcluded(operand)
		return func(value any) bool { return !excluded(value) }, err
	case "cidr":
		network, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, errors.New(`cidr requires a network such as "10.0.0.0/24"`)
		}
		return onStrings(func(value string) bool {
			address, err := netip.ParseAddr(value)
			return err == nil && network.Contains(address)
		}), nil
	}
	test, known := stringOperators[name]
	if !known {
		return nil, fmt.Errorf("unsupported operator %q", name)
	}
	if !isText {
		return nil, fmt.Errorf("%s requires a string", name)
	}
	return onStrings(func(value string) bool { return test(value, text) }), nil
}

func onStrings(test func(string) bool) condition {
	return func(value any) bool {
		text, ok := value.(string)
		return ok && test(text)
	}
}

var errAnythingBut = errors.New("anything-but requires a string, a number, a non-empty array of those, a prefix or a suffix")

// parseExcluded compiles the operand of anything-but.
func parseExcluded(operand any) (condition, error) {
	if object, _ := operand.(map[string]any); object["prefix"] != nil || object["suffix"] != nil {
		return parseCondition(object)
	}
	list, _ := operand.([]any)
	if len(list) == 0 {
		list = []any{operand}
	}
	excluded := make(map[any]bool)
	for _, value := range list {
		switch value.(type) {
		case string, float64:
			excluded[value] = true
		default:
			return nil, errAnythingBut
		}
	}
	return func(value any) bool { return excluded[value] }, nil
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
	return func(value any) bool {
		n, ok := value.(float64)
		return ok && low <= n && n <= high
	}, nil
}
