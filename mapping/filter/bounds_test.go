package filter

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/testkit"
)

var (
	doublingType  = func(n int) string { return `[1]` + strings.Repeat(`.map(x,{x:x})`, n) + `==[]` }
	doublingValue = func(n int) string { return `[1]` + strings.Repeat(`.map(x,[x,x])`, n) + `.all(x,x==x)` }
	largeRegex    = `body.matches("` + strings.Repeat(`a{0,999}`, 5) + `b")`
	foldedRanges  = `body.matches("(?i)[` + strings.Repeat("B-\U0001e942", 150) + `]")`
)

func textPayload(text string) string { return `{"body":"` + text + `"}` }

// listPayload has a list l of n elements, and two equal strings s and t.
func listPayload(element string, n int, text string) string {
	return `{"body":{"l":[` + strings.Repeat(element+",", n-1) + element + `],"s":"` + text + `","t":"` + text + `"}}`
}

func TestLimitsOfNewFiltersSpareStoredOnes(t *testing.T) {
	for _, c := range []struct{ filter, rejection, body, stored string }{
		{doublingType(14), "chained or nested", "", "no match"},
		{doublingType(70), "recursion limit", "", "no match"},
		{doublingValue(9), "chained or nested", "", "match"},
		{doublingValue(40), "chained or nested", "", "over limit"},
		{largeRegex, "too large", "aab", "match"},
		{largeRegex, "too large", strings.Repeat("a", 50_000), "over limit"},
		{`[,] == []`, "Syntax error", "", "match"},
		{foldedRanges, "too large", "a", "over limit"},
		{`body == "" || body.matches("(")`, "missing closing )", "", "match"},
	} {
		if _, err := Compile(domain.Search{Filter: c.filter}); err == nil || !strings.Contains(err.Error(), c.rejection) {
			t.Errorf("%.60s: got %v, want %q", c.filter, err, c.rejection)
		}
		if got := outcome(evaluate(t, Load, c.filter, textPayload(c.body), false)); got != c.stored {
			t.Errorf("%.60s: %s, want %s", c.filter, got, c.stored)
		}
	}
}

func TestOrdinaryFiltersFitOnTheLargestMessages(t *testing.T) {
	text := textPayload(strings.Repeat("Lorem ipsum 123 ", 1<<16))
	items := listPayload(`{"sku":"A-1","price":9.5,"tags":["a","b"]}`, 20_000, "")
	for filter, payload := range map[string]string{
		`!body.contains("x") && !body.contains("refund") && size(body) > 1`:                 text,
		`!body.matches("[a-z0-9._%+-]{1,64}@[a-z0-9.-]{1,253}\\.[a-z]{2,63}")`:              text,
		`!body.matches("(?i)error|timeout") && !body.matches("^\\pL{1,255}$")`:              text,
		`string(base64.decode(body)).matches("ipsum 1[0-9]+")`:                              textPayload(base64.StdEncoding.EncodeToString([]byte(strings.Repeat("Lorem ipsum 123 ", 3<<14)))),
		`body.l.filter(i, i.price * 2 > 1).map(i, i.sku).all(s, s.matches("^[A-Z]-\\d+$"))`: items,
		`body.l.all(i, i.tags.exists(t, t in ["b", "c"])) && body.l == body.l`:              items,
	} {
		if got := outcome(evaluate(t, Compile, filter, payload, false)); got != "match" {
			t.Errorf("%s: %s", filter, got)
		}
	}
}

// costly has a filter for each operation whose cost depends on the data. It runs once per element of body.l.
var costly = []string{
	`body.s == body.t`, `body.l == body.l`, `body == body`, `body.s <= body.t`, `!(2 in body.l)`, `!(body.s in body)`, `has({body.s: 1, body.t: 2}.a) || true`,
	`body[body.s] == 1 || true`, `size(body.s) > 0`, `body.s + body.t != ""`, `body.l + body.l != []`, `bytes(body.s) != b""`, `!body.s.contains("b")`,
	`body.s.startsWith(body.t)`, `body.s.endsWith(body.t)`, `!body.s.matches("[bc]")`, `!body.s.matches("b")`, `!"".matches(body.s)`,
	`int(body.s) == 1 || true`, `double(body.s) == 1 || true`, `timestamp(body.s) == sent || true`, `duration(body.s) == duration("1s") || true`,
	`base64.decode(body.s) != b""`, `double("5e-324") > 0`, `1e308 % 3e-300 >= 0`, `sent.getHours("Europe/Berlin") >= 0`, `body.l.all(y, true)`, `!body.l.exists(y, y.a)|| true`,
	`!body.l.exists_one(y, true)`, `body.l.map(y, [y]) != []`, `body.l.filter(y, true) != []`, `google.protobuf.StringValue{value: body.s} != ""`,
}

var costlyPayload = listPayload("1", 20_000, strings.Repeat("a", 100_000))

func TestEveryOperationIsCharged(t *testing.T) {
	for _, operation := range costly {
		if got := outcome(evaluate(t, Compile, `body.l.all(x, `+operation+`)`, costlyPayload, false)); got != "over limit" {
			t.Errorf("%s: %s", operation, got)
		}
	}
}

// BenchmarkCostLimit measures how long each operation takes to reach the limit.
func BenchmarkCostLimit(b *testing.B) {
	for _, operation := range costly {
		f, err := Compile(domain.Search{Filter: `body.l.all(x, ` + operation + `)`})
		if err != nil {
			b.Fatal(err)
		}
		b.Run(operation, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, _ = f.Evaluate(b.Context(), Message{Payload: []byte(costlyPayload)}, false)
			}
		})
	}
}

// countdown is a context that ends at its nth check. A meter checks it every 10,000 steps.
type countdown struct {
	context.Context
	left int
}

func (c *countdown) Err() error {
	if c.left--; c.left <= 0 {
		return context.Canceled
	}
	return nil
}

func TestEvaluationStopsInsideOneOperation(t *testing.T) {
	for _, filter := range []string{doublingValue(40), `body.matches("a{0,200}b")`} {
		f, err := Load(domain.Search{Filter: filter})
		if err != nil {
			t.Fatal(err)
		}
		ctx := &countdown{context.Background(), 10}
		if v, err := f.Evaluate(ctx, Message{Payload: []byte(textPayload(strings.Repeat("a", 100_000)))}, false); !errors.Is(err, context.Canceled) {
			t.Errorf("%.40s: got %+v and %v", filter, v, err)
		}
	}
}

// FuzzCompile bounds the allocation and the CPU time of compiling and of evaluating. It repeats a part of the filter and of the
// body, because costs grow with repetition.
func FuzzCompile(f *testing.F) {
	for _, s := range [][3]string{
		{"true", "", ""}, {"body.a == 1", " || body.a == 1", ""}, {`labels.exists(l, l.matches("^a+$"))`, "", ""}, {"", "(", ""}, {"'\\u0000'", "", ""},
		{"[1]", ".map(x,{x:x})", "==[]"}, {"[1]", ".map(x,[x,x])", ".all(x,x==x)"}, {"[1]", ".map(x,{x:{x:{x:{x:{x:{x:x}}}}}})", ".all(x,x==x)"},
		{"[body]", ".map(x,x+x+x+x+x+x+x+x)", "==[]"}, {`string(body[0]).matches("`, "a{0,999}", `b")`}, {`"".matches("(?i)`, `[B-\\x{1e942}]`, `")`},
		{`"".matches("(`, `\\pL`, `){1000}")`}, {"", "{[]:", "1"}, {"body.all(x, ", "!has(x.a) && ", "body == body)"},
	} {
		for _, n := range []uint8{7, 40} {
			f.Add(s[0], s[1], s[2], n, `{"a":1},`, uint16(2000))
		}
	}
	f.Fuzz(func(t *testing.T, head, repeated, tail string, n uint8, element string, elements uint16) {
		search := domain.Search{Filter: head + strings.Repeat(repeated, int(n)) + tail}
		var stored *Filter
		testkit.Bounded(t, "compiling", 16<<20, time.Second, func() {
			_, _ = Compile(search)
			stored, _ = Load(search)
		})
		if stored == nil || len(element)*int(elements) > 1<<20 {
			return
		}
		m := order()
		m.Payload = []byte(`{"body":[` + strings.Repeat(element, int(elements)) + `1],"attributes":{"b":[1,2]}}`)
		testkit.Bounded(t, "evaluating", 48*domain.MaxFilterSteps+100*len(m.Payload), 10*time.Second, func() {
			if v, err := stored.Evaluate(t.Context(), m, true); err != nil || v.Reason == "internal error" || v.Failed && v.Matches {
				t.Fatalf("%q: got %+v and %v", search.Filter, v, err)
			}
		})
	})
}
