package filter

import (
	"context"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

func order() Message {
	return Message{
		Sequence: 7, ID: "m-7", Sent: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), MessageTags: []string{"eu", "vip"},
		Payload: []byte(`{"body":{"order": 17, "total": 9.5, "note":"Très URGENT", "items":["a","b"]},"attributes":{"kind":"invoice","n":3,"big":1e400,"flag":true},"tags":["eu","vip"]}`),
		Reason:  "no such customer",
	}
}

func TestASearchWantsWhatItSays(t *testing.T) {
	for _, c := range []struct {
		search domain.Search
		want   bool
	}{
		{domain.Search{}, true},
		{domain.Search{MessageTags: []string{"eu"}}, true},
		{domain.Search{MessageTags: []string{"eu", "us"}}, false},
		{domain.Search{Attributes: []domain.Attribute{{Name: "kind", Value: "invoice"}}}, true},
		{domain.Search{Attributes: []domain.Attribute{{Name: "kind", Value: "Invoice"}}}, false},
		{domain.Search{Attributes: []domain.Attribute{{Name: "n", Value: "3"}, {Name: "flag", Value: "true"}}}, true},
		{domain.Search{Attributes: []domain.Attribute{{Name: "missing", Value: ""}}}, false},
		{domain.Search{Text: "très urgent"}, true},
		{domain.Search{Text: "invoice"}, false}, // that is an attribute
		{domain.Search{Filter: `body.order == 17 && body.total > 9.0`}, true},
		{domain.Search{Filter: `body.order == 18`}, false},
		{domain.Search{Filter: `"vip" in labels && sequence == 7 && id == "m-7" && size > 10`}, true},
		{domain.Search{Filter: `sent > timestamp("2026-01-02T00:00:00Z")`}, true},
		{domain.Search{Filter: `attributes.kind.startsWith("inv") && reason.contains("customer")`}, true},
		{domain.Search{Filter: `body.items.exists(i, i == "b")`}, true},
		{domain.Search{Filter: `body.missing.deeper == 1`}, false},
		{domain.Search{Filter: `attributes.big == "1e400"`}, true},
		{domain.Search{MessageTags: []string{"eu"}, Text: "URGENT", Filter: `false`}, false},
	} {
		f, err := Compile(c.search)
		if err != nil {
			t.Errorf("%+v: %v", c.search, err)
			continue
		}
		got, err := f.Matches(t.Context(), order())
		if err != nil || got != c.want {
			t.Errorf("%+v: %t, %v, want %t", c.search, got, err, c.want)
		}
	}
}

func TestAFilterThatMakesNoSenseIsRefused(t *testing.T) {
	for _, text := range []string{`body.`, `nothing == 1`, `"a" + 1`, `size`, `1 == `, strings.Repeat("(", 200) + "true" + strings.Repeat(")", 200), strings.Repeat("x", 1025)} {
		_, err := Compile(domain.Search{Filter: text})
		own, ok := err.(*errcode.Error)
		if !ok || own.Code != errcode.BadParameters || !strings.Contains(own.Message, "filter") {
			t.Errorf("%.40q: %v", text, err)
		}
	}
}

func TestAFilterThatCostsTooMuchIsRefused(t *testing.T) {
	f, err := Compile(domain.Search{Filter: `body.all(a, body.all(b, body.all(c, a + b + c >= 0)))`})
	if err != nil {
		t.Fatal(err)
	}
	m := order()
	m.Payload = []byte(`{"body":[` + strings.Repeat("1,", 300) + `1]}`)
	if _, err := f.Matches(t.Context(), m); err == nil || !strings.Contains(err.Error(), "cost limit") {
		t.Errorf("got %v", err)
	}
}

func TestAFilterEndsWithItsContext(t *testing.T) {
	f, err := Compile(domain.Search{Filter: `body.all(a, body.all(b, a + b >= 0))`})
	if err != nil {
		t.Fatal(err)
	}
	m := order()
	m.Payload = []byte(`{"body":[` + strings.Repeat("1,", 300) + `1]}`)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.Matches(ctx, m); err == nil {
		t.Error("a search went on after its end")
	}
}
