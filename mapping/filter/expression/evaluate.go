package expression

import (
	"math"

	"dms/mapping/domain"
	"dms/mapping/filter/regex"

	"cel.dev/cel-go/common/operators"
)

// Prices in steps, beyond the one step of each node. Those that allocate also bound memory.
const (
	callSteps    = 3
	failureSteps = 8
	listSteps    = 4 // for a list, and for each of its elements
	wrapperSteps = 500

	comparedPerStep = 64 // bytes that are compared or hashed
	scannedPerStep  = 16 // bytes that are searched or decoded
	copiedPerStep   = 4  // bytes that are allocated
)

type evaluation struct {
	*domain.Meter
	program  *Program
	message  Message
	values   map[string]any // the variables that were used
	bodyText any            // the string from which the variable body was decoded, or nil
	locals   []any
	negated  bool // the current node is below an odd number of "!"
	matchers map[string]*regex.Matcher
}

// failure is the value of a node that has no result.
type failure struct {
	node     *node
	missing  bool   // a field or element is absent, so the message does not match
	problem  string // never contains message content; "" if the operands have the wrong types
	operands []any
}

// stopped is the value of every node once the meter has stopped. Enclosing nodes then return without further work.
var stopped = &failure{}

func (e *evaluation) fail(f failure) any {
	e.Spend(failureSteps)
	return &f
}

// worse returns the decisive one of two operands' failures, which can be nil. A missing field means no match, whatever the other is.
func worse(a, b *failure) *failure {
	if a == nil || !a.missing && b != nil && b.missing {
		return b
	}
	return a
}

func (e *evaluation) evaluate(n *node) any {
	if !e.Spend(1) {
		return stopped
	}
	switch n.kind {
	case constant:
		return n.value
	case variable:
		if e.message.Unnumbered && n.name == "sequence" {
			return e.fail(failure{node: n, problem: "the dead letter has none in this queue"})
		}
		return e.load(e.variable(n.name))
	case local:
		return e.locals[n.slot]
	case and, or:
		return e.logical(n)
	case not:
		e.negated = !e.negated
		value := e.condition(n.args[0])
		e.negated = !e.negated
		if b, ok := value.(bool); ok {
			return !b
		}
		return value
	case conditional:
		switch value := e.condition(n.args[0]); value {
		case true:
			return e.evaluate(n.args[1])
		case false:
			return e.evaluate(n.args[2])
		default:
			return value
		}
	case loop:
		return e.loop(n)
	}
	var failed *failure
	args := make([]any, len(n.args))
	for i, arg := range n.args {
		args[i] = e.evaluate(arg)
		if f, ok := args[i].(*failure); ok {
			failed = worse(failed, f)
		}
	}
	if failed != nil {
		return failed
	}
	return e.apply(n, args)
}

// apply runs a node whose operands all have values.
func (e *evaluation) apply(n *node, args []any) any {
	switch n.kind {
	case field:
		return e.member(n, args, n.name)
	case index:
		return e.member(n, args, args[1])
	case presence:
		if _, isList := args[0].([]any); isList {
			return e.fail(failure{node: n, missing: true, operands: args})
		}
		_, found := e.lookup(args[0], n.name)
		return found
	case listLiteral:
		e.Spend(listSteps * (1 + len(args)))
		return args
	case mapLiteral:
		return e.newMap(args)
	case wrapper:
		return e.newWrapper(n, args)
	}
	result := e.call(n, args)
	if _, failed := result.(*failure); failed && e.bodyText != nil { // as in body.kind == "a" || body.contains("b")
		for i, arg := range n.args {
			if arg.isBody() && n.name != operators.In {
				args[i] = e.bodyText
				return e.call(n, args)
			}
		}
	}
	return result
}

// member selects a field or an element of args[0].
func (e *evaluation) member(n *node, args []any, key any) any {
	if list, ok := args[0].([]any); ok {
		if i, ok := toFloat(e.asNumber(key)); ok && i == math.Trunc(i) && i >= 0 && i < float64(len(list)) {
			return e.load(list[int(i)])
		}
	} else if value, found := e.lookup(args[0], key); found {
		return e.load(value)
	}
	return e.fail(failure{node: n, missing: true, operands: args})
}

// condition returns a bool or a failure.
func (e *evaluation) condition(n *node) any {
	switch value := e.evaluate(n).(type) {
	case bool, *failure:
		return value
	default:
		return e.fail(failure{node: n, problem: "expected a boolean", operands: []any{value}})
	}
}

// junction combines the conditions of "&&" and all, or those of "||" and exists. As in CEL, a deciding operand hides failures.
type junction struct {
	deciding bool // false for a conjunction
	negated  bool
	decided  bool
	failed   *failure
}

// add reports whether the result is still open.
func (j *junction) add(condition any) bool {
	switch f, failed := condition.(*failure); {
	case !failed:
		j.decided = condition == j.deciding
	case j.deciding == j.negated: // every operand is needed for a match
		j.failed = worse(j.failed, f)
	case j.failed == nil || j.failed.missing && !f.missing: // this operand alone might have made the message match
		j.failed = f
	}
	return !j.decided && condition != stopped
}

func (j *junction) result() any {
	switch {
	case j.decided:
		return j.deciding
	case j.failed != nil:
		return j.failed
	}
	return !j.deciding
}

func (e *evaluation) logical(n *node) any {
	j := junction{deciding: n.kind == or, negated: e.negated}
	for _, arg := range n.args {
		if !j.add(e.condition(arg)) {
			break
		}
	}
	return j.result()
}

// loop runs a macro over the elements of a list or the keys of a map.
func (e *evaluation) loop(n *node) any {
	over := e.evaluate(n.args[0])
	if f, failed := over.(*failure); failed {
		return f
	}
	elements, ok := e.elements(over)
	if !ok {
		return e.fail(failure{node: n, problem: "expected a list or a map", operands: []any{over}})
	}
	if n.name != operators.All && n.name != operators.Exists {
		return e.collect(n, elements)
	}
	j := junction{deciding: n.name == operators.Exists, negated: e.negated}
	for _, element := range elements {
		if e.locals[n.slot] = e.load(element); !j.add(e.condition(n.args[1])) || e.Err() != nil {
			break
		}
	}
	return j.result()
}

// collect runs filter, map or exists_one.
func (e *evaluation) collect(n *node, elements []any) any {
	var failed *failure
	selects, transforms := n.name != operators.Map || len(n.args) == 3, n.name == operators.Map
	collected := []any{}
	for _, element := range elements {
		value, selected := e.load(element), any(true)
		if e.locals[n.slot] = value; selects {
			selected = e.condition(n.args[1])
		}
		if _, ok := selected.(*failure); ok {
			value = selected
		} else if selected == true && transforms {
			value = e.evaluate(n.args[len(n.args)-1])
		}
		if f, ok := value.(*failure); ok {
			failed = worse(failed, f)
		} else if selected == true && e.Spend(listSteps) {
			collected = append(collected, value)
		}
		if e.Err() != nil || failed != nil && failed.missing {
			break
		}
	}
	switch {
	case failed != nil:
		return failed
	case transforms || n.name == operators.Filter:
		return collected
	}
	return len(collected) == 1
}
