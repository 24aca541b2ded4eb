package facade_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"dms/facade"
	"dms/facade/openapitest"

	"github.com/getkin/kin-openapi/openapi3"
)

const (
	seenQueue   = "11111111-1111-4111-8111-111111111111" // that keeper may observe
	hiddenQueue = "22222222-2222-4222-8222-222222222222" // hidden from keeper
)

// named is a location in a request, other than the URL path, that names a queue.
type named struct {
	listed
	query  string   // a parameter, or
	member []string // a path in the body; "[]" is an array element
}

func (n named) String() string {
	return fmt.Sprint(n.method, " ", n.pattern, " ", n.query, strings.Join(n.member, "."))
}

// namesQueue reports whether a field holds a queue ID, judging by its name or schema.
func namesQueue(name string, s *openapi3.Schema) bool {
	return s.Type.Includes("string") && len(s.Enum) == 0 && (strings.Contains(name, "queue") || strings.HasPrefix(s.Pattern, "^[0-9a-f]{8}"))
}

// members calls found with the path of every field in a body that names a queue.
func members(name string, ref *openapi3.SchemaRef, way []string, found func([]string)) {
	if ref == nil || len(way) > 10 {
		return
	}
	s := ref.Value
	if namesQueue(name, s) {
		found(way)
	}
	for member, of := range s.Properties {
		members(member, of, append(way[:len(way):len(way)], member), found)
	}
	members(name, s.Items, append(way[:len(way):len(way)], "[]"), found)
	for _, options := range []openapi3.SchemaRefs{s.OneOf, s.AnyOf, s.AllOf} {
		for _, option := range options {
			members(name, option, way, found)
		}
	}
}

// queueReferences lists where requests name queues, according to the OpenAPI document.
func queueReferences(t *testing.T) []named {
	t.Helper()
	doc, err := openapitest.Document()
	if err != nil {
		t.Fatal(err)
	}
	short := strings.NewReplacer("{project_id}", "{project}", "{queue_id}", "{queue}", "{group_id}", "{group}", "{access_key_id}", "{access_key}", "{alarm_id}", "{alarm}", "{job_id}", "{job}")
	var all []named
	for path, item := range doc.Paths.Map() {
		path = openapitest.FullPath(doc, path)
		for method, op := range item.Operations() {
			route := listed{method: method, pattern: short.Replace(path)}
			for _, p := range append(item.Parameters[:len(item.Parameters):len(item.Parameters)], op.Parameters...) {
				if p.Value.In == "query" && namesQueue(p.Value.Name, p.Value.Schema.Value) {
					all = append(all, named{listed: route, query: p.Value.Name})
				}
			}
			if op.RequestBody == nil {
				continue
			}
			for _, media := range op.RequestBody.Value.Content {
				members("", media.Schema, nil, func(way []string) { all = append(all, named{listed: route, member: way}) })
			}
		}
	}
	return all
}

// put sets the value at a path, and creates missing parents.
func put(in any, way []string, v string) any {
	if len(way) == 0 {
		return v
	}
	if way[0] == "[]" {
		return []any{put(nil, way[1:], v)}
	}
	object, ok := in.(map[string]any)
	if !ok {
		object = make(map[string]any)
	}
	object[way[0]] = put(object[way[0]], way[1:], v)
	return object
}

// request returns the URL and the body of a request that names the queue there.
func (n named) request(t *testing.T, queue string) (path, body string) {
	t.Helper()
	path, body = n.path(project), n.body()
	if n.query != "" {
		return path + "?" + url.Values{n.query: {queue}}.Encode(), body
	}
	var whole any
	if body != "" {
		if err := json.Unmarshal([]byte(body), &whole); err != nil {
			t.Fatal(err)
		}
	}
	text, err := json.Marshal(put(whole, n.member, queue))
	if err != nil {
		t.Fatal(err)
	}
	return path, string(text)
}

// A caller with all permissions on one queue sends every request that names another queue outside its path.
func TestEveryQueueInARequestIsAuthorized(t *testing.T) {
	f := populated()
	s := serve(t, f, func(o *facade.Options, _ *http.Server) { o.Stats = &figures{} })
	tried := make(map[string]bool)
	for _, n := range queueReferences(t) {
		tried[n.String()] = true
		for queue, want := range map[string]string{seenQueue: "403 DMS.10240311", hiddenQueue: "404 DMS.10240401"} {
			if strings.HasSuffix(n.pattern, "/health") { // open to callers who may observe the queue
				if queue == seenQueue {
					continue
				}
			} else if !strings.Contains(n.pattern, "{queue}") {
				want = "403 DMS.10240311" // it is about the project
			}
			f.prepare(n.listed)
			path, body := n.request(t, queue)
			if f.workbench.asked = nil; f.workbench.topic || strings.Contains(n.pattern, "/shared-topics/") { // a subscription has queue names, and a hidden queue must look like a missing one
				got := s.do(n.method, path, body, "X-Auth-Token", "keeper", "X-Request-Id", "request-0001")
				path, body = n.request(t, "missing")
				missing := s.do(n.method, path, body, "X-Auth-Token", "keeper", "X-Request-Id", "request-0001")
				if got.status != 403 || got.body != missing.body || len(f.workbench.asked) > 0 {
					t.Errorf("%s names %s: got %d %s, want %s; it changed %v", n, queue, got.status, got.body, missing.body, f.workbench.asked)
				}
				continue
			}
			before := f.called()
			got := s.do(n.method, path, body, "X-Auth-Token", "keeper")
			have := fmt.Sprint(got.status, " ", got.code())
			if strings.HasPrefix(n.pattern, "/admin/") { // the operator API responds with problem details
				var problem struct{ Code string }
				_ = json.Unmarshal([]byte(got.body), &problem) // an empty code fails below
				have, want = fmt.Sprint(got.status, " ", problem.Code), "403 access_denied"
			}
			if have != want || f.called() != before {
				t.Errorf("%s names %s: got %d %s, want %s; it reached %q", n, queue, got.status, got.body, want, strings.TrimPrefix(f.called(), before))
			}
		}
	}
	for _, known := range []string{
		"POST /v2/{project}/queues/{queue}/redrive queue_id", "POST /v2/{project}/queues/delete queues.[]", "GET /v2/{project}/metrics queue",
		"GET /v2/{project}/jobs queue_id", "POST /v2/{project}/alarms queue_id", "POST /v2/{project}/access-keys queues.[].queue_id",
	} {
		if !tried[known] {
			t.Errorf("%s was not found in the description: %v", known, tried)
		}
	}
	for queue, want := range map[string]int{queueID: 202, seenQueue: 403, hiddenQueue: 404} {
		body := `{"group_id":"` + groupID + `","target":"other","queue_id":"` + queue + `"}`
		if got := s.with(s.plain, "POST", queuePath+"/redrive", body, "X-Auth-Token", "keeper"); got.status != want {
			t.Errorf("a redrive into %s: got %d %s, want %d", queue, got.status, got.body, want)
		}
	}
}
