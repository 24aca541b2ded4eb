package filter

import (
	"testing"

	"dms/mapping/domain"
)

func matches(t *testing.T, s domain.Search, m Message) bool {
	t.Helper()
	f, err := Compile(s)
	if err != nil {
		t.Fatal(err)
	}
	ok, err := f.Matches(t.Context(), m)
	if err != nil {
		t.Fatal(err)
	}
	return ok
}

func TestExpressionsReadJSONInStringBodies(t *testing.T) {
	m := Message{Payload: []byte(`{"body":"{\"kind\":\"welcome\"}","group_key":"a\"b"}`)}
	for expr, want := range map[string]bool{
		`body.kind == "welcome"`: true, `body["kind"] == "welcome"`: true, `"kind" in body`: true, `body.exists(k, k == "kind")`: true,
		`!has(body.kind)`: false, `body.kind == "other"`: false,
		`body == '{"kind":"welcome"}'`: true, `size(body) == 18 // text`: true, `body.n == 1 || body.contains("welcome")`: true,
	} {
		s := domain.Search{Filter: expr}
		if matches(t, s.Where("group_key", `a"b`), m) != want || matches(t, s.Where("group_key", "a"), m) {
			t.Errorf("%s: want %v for the message's key, and false for another", expr, want)
		}
	}
}

func TestCausesMaskNumbersAndIDs(t *testing.T) {
	for reason, cause := range map[string]string{
		"customer 1256 not found\r\n at main.go:7":    "customer <n> not found",
		"customer 123456789012 not found":             "customer <n> not found",
		"job 6b2c1f9e-3f7f-4f0b-9d0c-2f4a3a1c5e77":    "job <id>",
		"commit abcdefa1 of cus_N3fF8e2Ab after 1.5s": "commit <id> of cus_<id> after <n>s",
		"Base64Error: \"é\\\"\x1b\tbad":               `Base<n>Error: "é\" bad`,
		" ":                                           "unknown",
	} {
		if !matches(t, domain.Search{}.Where("cause", cause), Message{Payload: []byte(`{"body":1}`), Reason: reason}) {
			t.Errorf("%q has the cause %q, want %q", reason, domain.CauseOf(reason), cause)
		}
	}
}
