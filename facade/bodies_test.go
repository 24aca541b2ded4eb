package facade_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/facade/openapitest"

	"github.com/getkin/kin-openapi/openapi3"
)

// described returns the schema of each route's request body, by method and pattern without parameter names.
func described(t *testing.T) map[string]*openapi3.Schema {
	t.Helper()
	doc, err := openapitest.Document()
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string]*openapi3.Schema)
	for path, item := range doc.Paths.Map() {
		servers := doc.Servers
		if len(item.Servers) > 0 {
			servers = item.Servers
		}
		for method, op := range item.Operations() {
			if op.RequestBody == nil || op.RequestBody.Value.Content.Get("application/json") == nil {
				continue
			}
			for _, s := range servers {
				key := method + " " + unnamed(strings.TrimSuffix(s.URL, "/")+path)
				all[key] = op.RequestBody.Value.Content.Get("application/json").Schema.Value
			}
		}
	}
	return all
}

var parameter = regexp.MustCompile(`{\w+}`)

func unnamed(pattern string) string { return parameter.ReplaceAllString(pattern, "{}") }

// bodyOf is a body under test, whose fields are changed in place.
type bodyOf struct {
	t     *testing.T
	route listed
	root  map[string]any
	ask   func(body string) response
	tried int
}

func (b *bodyOf) send() (response, string) {
	body, err := json.Marshal(b.root)
	if err != nil {
		b.t.Fatal(err)
	}
	return b.ask(string(body)), string(body)
}

// requireSameResponse sends the body with two spellings of a field, which must get the same response.
func (b *bodyOf) requireSameResponse(in map[string]any, name string, one, other func()) {
	before, had := in[name]
	one()
	want, _ := b.send()
	other()
	got, body := b.send()
	if got.status != want.status || got.code() != want.code() {
		b.t.Errorf("%s %s %s: %d %s, want the same response as for the other spelling of %s: %d %s",
			b.route.method, b.route.pattern, body, got.status, got.body, name, want.status, want.body)
	}
	delete(in, name)
	if had {
		in[name] = before
	}
	b.tried++
}

// try sends each field of an object in all equivalent spellings.
func (b *bodyOf) try(s *openapi3.Schema, in map[string]any) {
	for _, part := range slices.Concat(s.AllOf, s.OneOf, s.AnyOf) {
		b.try(part.Value, in)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		p := s.Properties[name].Value
		set := func(v any) func() { return func() { in[name] = v } }
		// An empty selection does not mean all.
		if name != "sequences" && name != "message_ids" && name != "cause" && (name != "filter" || !strings.HasSuffix(b.route.pattern, "/purge")) && (name != "group_key" || !strings.HasSuffix(b.route.pattern, "/redrive")) {
			b.requireSameResponse(in, name, func() { delete(in, name) }, set(nil))
		}
		switch {
		case p.Type.Includes("integer") || p.Type.Includes("number"):
			n := 1.0
			if p.Min != nil {
				n = *p.Min
			}
			b.requireSameResponse(in, name, set(n), set(fmt.Sprint(n)))
		case p.Type.Includes("object"):
			b.requireSameResponse(in, name, set(map[string]any{}), set([]any{}))
			b.inner(p, in, name, func(v any) any { return v })
		case p.Type.Includes("array"):
			if _, given := in[name]; given {
				b.names(in, name)
			}
			if p.Items.Value.Type.Includes("object") {
				b.inner(p.Items.Value, in, name, func(v any) any { return []any{v} })
			}
		}
	}
}

// inner tries the fields of a nested object, and creates it if the body has none.
func (b *bodyOf) inner(s *openapi3.Schema, in map[string]any, name string, wrap func(any) any) {
	before, had := in[name]
	object, _ := before.(map[string]any)
	if list, ok := before.([]any); ok && len(list) > 0 {
		object, _ = list[0].(map[string]any)
	}
	if object == nil {
		object = make(map[string]any)
	}
	in[name] = wrap(object)
	b.try(s, object)
	delete(in, name)
	if had {
		in[name] = before
	}
}

// names appends an invalid element, which the error must name.
func (b *bodyOf) names(in map[string]any, name string) {
	before := in[name].([]any)
	in[name] = []any{before[0], true}
	got, body := b.send()
	want := fmt.Sprintf("element 2 of %s: ", name)
	if name == "message" || name == "messages" {
		want = "message 2: "
	}
	if got.status != 400 || !strings.Contains(got.body, want) {
		b.t.Errorf("%s %s %s: %d %s, want a rejection with %q", b.route.method, b.route.pattern, body, got.status, got.body, want)
	}
	in[name] = before
}

// The routes come from the OpenAPI document, so new ones are covered. null means absent, a number may be a string, an empty list
// is an empty map, and an error names the invalid element of a list.
func TestAllBodiesAreParsedConsistently(t *testing.T) {
	s := serve(t, &fake{}, nil)
	bodies := described(t)
	tried := 0
	for _, rt := range readRoutes(t) {
		schema := bodies[rt.method+" "+unnamed(rt.pattern)]
		if schema == nil || rt.needsCluster() {
			continue
		}
		token := "manager"
		if rt.needs == "operate" {
			token = "operator"
		}
		b := bodyOf{t: t, route: rt, root: make(map[string]any), ask: func(body string) response {
			return s.with(s.plain, rt.method, rt.path(project), body, "X-Auth-Token", token)
		}}
		if body := rt.body(); body != "" {
			if err := json.Unmarshal([]byte(body), &b.root); err != nil {
				t.Fatal(err)
			}
		}
		b.try(schema, b.root)
		if b.tried == 0 {
			t.Errorf("%s %s: its schema has no fields", rt.method, rt.pattern)
		}
		tried += b.tried
	}
	if tried < 200 {
		t.Errorf("only %d spellings of fields were tried", tried)
	}
}

// A plus in a query decodes as a space, and many clients do not escape the plus of a time zone.
func TestQueryTimesMayHaveAnUnescapedPlus(t *testing.T) {
	doc, err := openapitest.Document()
	if err != nil {
		t.Fatal(err)
	}
	s := serve(t, withWorkbench(), nil)
	tried := 0
	for _, rt := range readRoutes(t) {
		for path, item := range doc.Paths.Map() {
			op := item.GetOperation(rt.method)
			if op == nil || !strings.HasSuffix(unnamed(rt.pattern), unnamed(path)) {
				continue
			}
			for _, p := range op.Parameters {
				if p.Value.In != "query" || p.Value.Schema.Value.Format != "date-time" {
					continue
				}
				token := map[string]string{"operate": "operator"}[rt.needs]
				url := rt.path(project) + "?" + p.Value.Name + "=2026-01-31T12:00:00+01:00"
				if got := s.with(s.plain, rt.method, url, "", "X-Auth-Token", cmp.Or(token, "manager")); got.status != 200 {
					t.Errorf("%s %s: %d %s", rt.method, url, got.status, got.body)
				}
				tried++
			}
		}
	}
	if tried < 3 {
		t.Errorf("only %d parameters are times", tried)
	}
}
