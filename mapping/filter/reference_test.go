package filter

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"dms/mapping/domain"

	"cel.dev/cel-go/cel"
)

// forms are expressions whose operands are written as @.
var forms = strings.Split(`@ == @;@ != @;@ < @;@ >= @;@ && @;@ || @;!@;-@;@ + @;@ - @;@ * @;@ / @;@ % @;@ in @;@[@];@.a;has(@.a);@ ? @ : @;[@, @];{@: @};{"a": @};`+
	`size(@);int(@);uint(@);double(@);string(@);bool(@);bytes(@);type(@);dyn(@);timestamp(@);duration(@);@.contains(@);@.startsWith(@);@.endsWith(@);`+
	`@.matches(@);matches(@, @);@.getHours();@.getDayOfWeek(@);@.all(x, @);@.exists(x, @);@.exists_one(x, @);@.filter(x, @);@.map(x, @);@.map(x, @, @)`, ";")

var operands = strings.Split(`body.i;body.f;body.s;body.b;body.n;body.l;body.m;body.absent;.body.i;body.`+"`a-b`"+`;x;x;0;1;-2;2u;1.5;"a";"1";r"^a";b"a";true;false;null;[];{};`+
	`[1, 2];sent;labels;size;"1h";"2026-01-02T03:04:05Z";"+02:00";int;map;null_type;google.protobuf.Timestamp;google.protobuf.Duration{seconds: 1}`, ";")

func randomExpression(r *rand.Rand, depth int) string {
	if depth == 0 || r.IntN(4) == 0 {
		return operands[r.IntN(len(operands))]
	}
	parts := strings.Split(forms[r.IntN(len(forms))], "@")
	for i := range parts[1:] {
		parts[i] += "(" + randomExpression(r, depth-1) + ")"
	}
	return strings.Join(parts, "")
}

// Version 0.4.0 ran filters on cel-go's interpreter. Whatever that accepts and evaluates must keep its result.
func TestResultsEqualThoseOfTheCELInterpreter(t *testing.T) {
	env, err := cel.NewEnv(
		cel.CrossTypeNumericComparisons(true), cel.Variable("body", cel.DynType), cel.Variable("sent", cel.TimestampType),
		cel.Variable("labels", cel.ListType(cel.StringType)), cel.Variable("size", cel.IntType),
	)
	if err != nil {
		t.Fatal(err)
	}
	m := order()
	m.Payload = []byte(`{"body":{"i":1,"f":1.5,"s":"a","b":true,"n":null,"l":[1,"a",[2]],"m":{"a":1},"a-b":2}}`)
	variables := map[string]any{"sent": m.Sent, "labels": m.MessageTags, "size": len(m.Payload), "body": map[string]any{
		"i": 1, "f": 1.5, "s": "a", "b": true, "n": nil, "l": []any{1, "a", []any{2}}, "m": map[string]any{"a": 1}, "a-b": 2,
	}}
	r, compared := rand.New(rand.NewPCG(1, 2)), 0
	for range 2000 {
		text := fmt.Sprintf([]string{"%s", "dyn(%s) == 1", "size([%s]) == 1"}[r.IntN(3)], randomExpression(r, 1+r.IntN(3)))
		text = "[body.i].all(x, " + text + ")"
		checked, issues := env.Compile(text)
		if issues.Err() != nil {
			continue
		}
		f, err := Compile(domain.Search{Filter: text})
		if err != nil && strings.Contains(err.Error(), "regexp") {
			continue
		} else if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		got, err := f.Evaluate(t.Context(), m, true)
		if err != nil || got.Reason == "internal error" {
			t.Fatalf("%s: got %+v and %v", text, got, err)
		}
		program, err := env.Program(checked)
		if err != nil {
			continue
		}
		if want, _, err := program.Eval(variables); err == nil {
			if compared++; got.Failed || got.Matches != want.Value() {
				t.Errorf("%s: got %+v, want %v", text, got, want)
			}
		}
	}
	if compared < 400 {
		t.Errorf("only %d results were compared", compared)
	}
}
