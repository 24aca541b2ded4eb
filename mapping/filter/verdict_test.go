package filter

import (
	"strings"
	"testing"

	"dms/mapping/domain"
)

func outcome(v domain.Verdict) string {
	switch {
	case v.OverLimit:
		return "over limit"
	case v.Failed:
		return "error"
	case v.Matches:
		return "match"
	}
	return "no match"
}

func evaluate(t *testing.T, prepare func(domain.Search) (*Filter, error), text, payload string, explain bool) domain.Verdict {
	t.Helper()
	f, err := prepare(domain.Search{Filter: text})
	if err != nil {
		t.Fatalf("%.100s: %v", text, err)
	}
	m := order()
	m.Payload = []byte(payload)
	v, err := f.Evaluate(t.Context(), m, explain)
	if err != nil {
		t.Fatalf("%.100s: %v", text, err)
	}
	return v
}

// sample is a message as the REST API stores it, and as the SQS API does.
var sample = func() []string {
	const body = `{"whole":200,"decimal":200.5,"even":4.0,"text":"secret","nothing":null,"list":[1,2.5],"items":[{"n":"x"},{},{"n":1}],"zero":0}`
	const attributes = `,"attributes":{"n":"11","price":"9.50","s":"11","id":"12345678901234567890123","id2":"12345678901234567890124",` +
		`"AWS.Types":{"n":"Number","price":"Number.float","id":"Number","id2":"Number"}}}`
	return []string{`{"body":` + body + attributes, `{"body":"` + strings.ReplaceAll(body, `"`, `\"`) + `"` + attributes}
}()

func TestVerdicts(t *testing.T) {
	for want, filters := range map[string][]string{
		"match": {
			// Integers and decimals mix.
			`body.whole * 1.2 > 100`, `body.decimal * 2 == 401`, `body.whole + 0.5 == body.decimal`, `1.5 - body.whole < 0`, `body.whole / 8.0 == 25`,
			`body.even % 2 == 0`, `body.whole * 1.2 + 1 == 241`, `size * 1.5 > 1`, `sequence == 7.0`, `sequence in [7.0]`, `body.whole + 1u == 201`,
			`body.list.all(x, x * 2 >= 2)`, `body.list[1.0] == 2.5`, `(sequence > 1 ? 1.5 : 2) == 1.5`,
			// Integer division stays.
			`body.whole / 3 == 66`, `attributes.n / 2 == 5`,
			// Number attributes are numbers, but text beside a string.
			`attributes.n > 10`, `attributes.n == 11`, `attributes.n in [11]`, `attributes.price * 2 == 19`, `attributes.n > attributes.price`, `-attributes.n < 0`,
			`type(attributes.n) == int`, `attributes.exists(k, attributes[k] == 9.5)`, `int(attributes.price) == 9`, `attributes.id != attributes.id2`,
			`attributes.n == "11"`, `attributes.price == "9.50"`, `attributes.n in ["11"]`, `attributes.n < "9"`, `attributes.n == attributes.s`,
			`attributes.n.startsWith("1")`, `attributes.n.matches("^1+$")`, `size(attributes.price) == 4`, `attributes.n + "x" == "11x"`, `int(attributes.n) == 11`,
			`string(attributes.price) == "9.50"`, `attributes.n in {"11": 1}`, `{11: true}[attributes.n]`,
			// A deciding operand hides failures.
			`body.text > 1 || true`, `body.items.exists(i, i.n > 0)`,
		},
		"no match": {
			`body.whole * 1.2 > 1000`, `attributes.n > 11`, `attributes.n != 11`, `attributes.s == 11`, `attributes.price == "9.5"`, `body.text == 1`,
			`body.absent > 1`, `!(body.absent > 1)`, `attributes.absent == 1`, `body["absent"]`, `body.list[2] == 1`, `body.absent.all(x, true)`,
			`body.text.a == 1`, `body.whole.a == 1`, `body.nothing.a == 1`, `body.list.a == 1`, `attributes.n.a == 1`, `body.text[0] == 1`,
			`body.absent == 1 && body.text > 1`, `body.text > 1 && body.absent == 1`, `body.text * 2 > body.absent`, `body.text > 1 && false`,
		},
		"error": {
			`body.text > 1`, `!(body.text > 1)`, `body.nothing > 1`, `attributes.s > 10`, `has(body.text) && body.text > 1`, `body.whole / body.zero == 1`,
			`body.whole * 9223372036854775807 > 0`, `int(body.text) == 1`, `timestamp(body.text) < sent`, `sent.getHours(body.text) == 1`, `body.text`,
			`body.whole.contains("2")`, `body.whole.all(x, true)`, `1 in body.whole`, `"a".matches(body.text + "(")`, `size(body.whole) == 3`,
			`body.absent == 1 || body.text > 1`, `body.text > 1 || body.absent == 1`, `!(body.absent == 1 && body.text > 1)`, `body.items.exists(i, i.n > 1)`,
			`body.text ? true : false`, `body.list.map(x, x + "a") == []`,
		},
	} {
		for _, text := range filters {
			for _, payload := range sample {
				v := evaluate(t, Compile, text, payload, false)
				if got := outcome(v); got != want || v.Failed == (v.Reason == "") || strings.Contains(v.Reason, "secret") {
					t.Errorf("%s on %.20s: %s (%s), want %s", text, payload, got, v.Reason, want)
				}
			}
		}
	}
}

func TestStringBodyIsAnObjectAndAText(t *testing.T) {
	for text, want := range map[string]string{
		`body.whole == 1 || body.contains("other")`: "no match", `body.whole == 200 && body.contains("secret")`: "match",
	} {
		if got := outcome(evaluate(t, Compile, text, sample[1], false)); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestExplanations(t *testing.T) {
	for text, want := range map[string]string{
		`size > 1 && body.whole > 500`:              `body.whole > 500 is false: body.whole is 200`,
		`body.text == "a" || "us" in labels`:        `body.text == "a" is false: body.text is "secret"; "us" in labels is false: labels is a list of size 2`,
		`body.list.all(x, x > 1)`:                   `body.list.all(x, x > 1) is false`,
		`attributes.region == "eu"`:                 `attributes.region is missing`,
		`body.text.a == 1`:                          `body.text.a is missing: body.text has the type string`,
		`body.text > 1`:                             `body.text > 1: unsupported types, got string and int`,
		`body.whole / body.zero == 1`:               `body.whole / body.zero: division by zero`,
		`body.nothing`:                              `body.nothing: expected a boolean, got null`,
		`timestamp(body.text) < sent && size < 1e9`: `timestamp(body.text): invalid value`,
		`true`: ``,
	} {
		if got := evaluate(t, Compile, text, sample[0], true).Reason; got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestBase64IsDecoded(t *testing.T) {
	const task = `string(base64.decode(body)).contains("tasks.add")`
	for _, c := range []struct{ filter, body, want string }{
		{task, "eyJ0YXNrIjogInRhc2tzLmFkZCJ9", "match"},
		{task, "eyJ0YXNrIjogInRhc2tzLm11bCJ9", "no match"},
		{task, "secret!", "error"},
		{task, "/w==", "error"}, // not UTF-8
		{`base64.decode(body) == b"a"`, "YQ", "match"},
		{`has(body.a) || base64.decode(body) == b"\xd7\x6d\xf8"`, "1234", "match"}, // also valid JSON
		{`base64.decode(body.absent) == b""`, "YQ", "no match"},
		{`["a"].all(base64, base64.contains("a"))`, "", "match"},
	} {
		for _, prepare := range []func(domain.Search) (*Filter, error){Compile, Load} {
			v := evaluate(t, prepare, c.filter, textPayload(c.body), false)
			if got := outcome(v); got != c.want || strings.Contains(v.Reason, "secret") {
				t.Errorf("%s on %q: %s (%s), want %s", c.filter, c.body, got, v.Reason, c.want)
			}
		}
	}
	for _, text := range []string{`base64.decode(1) == b""`, `base64.encode(b"a") == ""`, `base64.decode("a", "b") == b""`} {
		if _, err := Compile(domain.Search{Filter: text}); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
