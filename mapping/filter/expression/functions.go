package expression

import (
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"dms/mapping/filter/regex"

	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
)

const (
	conversionSteps = 20
	timeZoneSteps   = 2000 // a named zone is read from a file
)

func (e *evaluation) call(n *node, args []any) any {
	switch len(args) {
	case 1:
		return e.unary(n, args)
	case 2:
		return e.binary(n, args)
	}
	return e.fail(failure{node: n, operands: args})
}

func (e *evaluation) unary(n *node, args []any) any {
	switch value := args[0]; n.name {
	case overloads.TypeConvertDyn:
		return value
	case overloads.TypeConvertType:
		return e.typeOf(value)
	case overloads.Size:
		if text, ok := asText(value).(string); ok && e.Spend(len(text)/scannedPerStep) {
			return int64(utf8.RuneCountInString(text))
		}
		if size := length(value); size >= 0 {
			return int64(size)
		}
		return e.standard(n, value)
	case base64Decode: // a text without padding is decoded twice
		if !e.Spend(conversionSteps + 2*byteLength(asText(value))/copiedPerStep) {
			return stopped
		}
		return e.standard(n, asText(value))
	case operators.Negate:
		return e.standard(n, e.asNumber(value))
	}
	result := e.convert(n, asText(args[0]))
	if _, failed := result.(*failure); failed {
		if _, ok := args[0].(numberAttribute); ok { // as in int() of "1.5"
			return e.convert(n, e.asNumber(args[0]))
		}
	}
	return result
}

// convert runs a type conversion or an accessor of times. Its error message can quote the whole operand.
func (e *evaluation) convert(n *node, value any) any {
	text, isText := value.(string)
	if !e.Spend(conversionSteps+byteLength(value)) || isText && n.name == overloads.TypeConvertDouble && !e.SpendOnNumber(text) {
		return stopped
	}
	return e.standard(n, value)
}

func (e *evaluation) binary(n *node, args []any) any {
	switch a, b := args[0], args[1]; n.name {
	case operators.Equals:
		return e.equal(a, b)
	case operators.NotEquals:
		return !e.equal(a, b)
	case operators.In:
		if list, ok := b.([]any); ok {
			a = e.load(a)
			return slices.ContainsFunc(list, func(element any) bool { return e.equal(a, element) || e.Err() != nil })
		}
		if length(b) >= 0 {
			_, found := e.lookup(b, a)
			return found
		}
	case operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals:
		a, b = e.operands(a, b)
		e.Spend(min(byteLength(a), byteLength(b)) / comparedPerStep)
		return e.standard(n, a, b)
	case operators.Add, operators.Subtract, operators.Multiply, operators.Divide, operators.Modulo:
		a, b = e.operands(a, b)
		return e.calculate(n, a, b)
	case overloads.Contains, overloads.StartsWith, overloads.EndsWith, overloads.Matches:
		text, isText := asText(a).(string)
		if part, ok := asText(b).(string); ok && isText {
			return e.search(n, text, part)
		}
	default: // an accessor of times, with a time zone
		if zone, _ := b.(string); e.Spend(conversionSteps+len(zone)) && (strings.Contains(zone, ":") || e.Spend(timeZoneSteps)) {
			return e.standard(n, a, asText(b))
		}
	}
	return e.fail(failure{node: n, operands: args})
}

// calculate runs an arithmetic operator. Two integers give an integer, also in a division.
func (e *evaluation) calculate(n *node, a, b any) any {
	if first, ok := a.([]any); ok && n.name == operators.Add {
		if second, ok := b.([]any); ok && e.Spend(listSteps*(1+len(first)+len(second))) {
			return slices.Concat(first, second)
		}
	}
	a, b = commonNumbers(a, b)
	if x, ok := a.(float64); ok && n.name == operators.Modulo {
		if y, ok := b.(float64); ok && e.Spend(conversionSteps+max(0, exponent(x)-exponent(y))) { // a round for each binary digit
			return math.Mod(x, y)
		}
	}
	e.Spend((byteLength(a) + byteLength(b)) / copiedPerStep)
	return e.standard(n, a, b)
}

func exponent(f float64) int {
	_, exp := math.Frexp(f)
	return exp
}

// commonNumbers gives two numbers the same type. It leaves other values unchanged.
func commonNumbers(a, b any) (any, any) {
	x, aIsNumber := toFloat(a)
	y, bIsNumber := toFloat(b)
	_, aIsUnsigned := a.(uint64)
	_, bIsUnsigned := b.(uint64)
	if !aIsNumber || !bIsNumber || aIsUnsigned && bIsUnsigned {
		return a, b
	}
	if i, ok := toInteger(a); ok {
		if j, ok := toInteger(b); ok {
			return i, j
		}
	}
	return x, y
}

func toInteger(value any) (int64, bool) {
	if u, ok := value.(uint64); ok {
		return int64(u), u <= math.MaxInt64
	}
	i, ok := value.(int64)
	return i, ok
}

// search runs a function that looks for a part of a text.
func (e *evaluation) search(n *node, text, part string) any {
	e.Spend(1 + len(part)/comparedPerStep)
	switch n.name {
	case overloads.StartsWith:
		return strings.HasPrefix(text, part)
	case overloads.EndsWith:
		return strings.HasSuffix(text, part)
	case overloads.Contains: // in the worst case, a long part is compared at every position
		return e.Spend(len(text)/scannedPerStep*(1+len(part)/comparedPerStep)) && strings.Contains(text, part)
	}
	if m := e.matcher(part); m != nil {
		return m.Matches(text)
	}
	return e.fail(failure{node: n, problem: "invalid regular expression"})
}

// matcher compiles each pattern once per message, so that idle filters hold no programs. It returns nil for an invalid pattern.
func (e *evaluation) matcher(pattern string) *regex.Matcher {
	m, known := e.matchers[pattern]
	if known || !e.Spend(len(pattern)) || !e.Spend(regex.ParseSteps(pattern)) {
		return m
	}
	if parsed, err := regex.Parse(pattern); err == nil {
		m, _ = parsed.Compile(e.Meter)
	}
	if e.matchers == nil {
		e.matchers = make(map[string]*regex.Matcher)
	}
	e.matchers[pattern] = m
	return m
}

// standard calls CEL's own implementation of a function on one or two scalars. The caller has paid for their length.
func (e *evaluation) standard(n *node, args ...any) any {
	if !e.Spend(callSteps) {
		return stopped
	}
	var result ref.Val
	if f := library().functions[n.name]; f != nil && length(args[0]) < 0 && length(args[len(args)-1]) < 0 {
		switch first := toCEL(args[0]); {
		case f.OperandTrait != 0 && !first.Type().HasTrait(f.OperandTrait):
		case len(args) == 1 && f.Unary != nil:
			result = f.Unary(first)
		case len(args) == 2 && f.Binary != nil:
			result = f.Binary(first, toCEL(args[1]))
		case len(args) == 1 && f.Function != nil:
			result = f.Function(first)
		case f.Function != nil:
			result = f.Function(first, toCEL(args[1]))
		}
	}
	if result != nil && !types.IsError(result) {
		return fromCEL(result)
	}
	e.Spend(conversionSteps)
	return e.fail(failure{node: n, problem: problemOf(result), operands: slices.Clone(args)})
}

// problemOf describes an error of the library, whose own text can quote the message. It returns "" for wrong types.
func problemOf(result ref.Val) string {
	err, _ := result.(*types.Err)
	if err == nil || strings.HasPrefix(err.Error(), "no such overload") {
		return ""
	}
	switch text := err.Error(); text {
	case "division by zero", "modulus by zero", "integer overflow", "unsigned integer overflow", "duration overflow", "timestamp overflow":
		return text
	}
	return "invalid value"
}

// newWrapper builds a protobuf message that CEL treats as a scalar, such as google.protobuf.Duration{seconds: 1}.
func (e *evaluation) newWrapper(n *node, args []any) any {
	fields := make(map[string]ref.Val, len(args))
	for i, arg := range args {
		if arg = asText(arg); length(arg) >= 0 || !e.Spend(wrapperSteps+byteLength(arg)*scannedPerStep) { // bytes can hold nested messages
			return e.fail(failure{node: n, operands: args})
		}
		fields[n.fields[i]] = toCEL(arg)
	}
	e.Spend(wrapperSteps)
	switch result := library().types.NewValue(n.name, fields).(type) {
	case *types.Err, traits.Indexer: // also lists, maps and other messages
		return e.fail(failure{node: n, problem: "invalid value"})
	default:
		return fromCEL(result)
	}
}
