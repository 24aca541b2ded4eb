package facade_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dms/facade"
	"dms/facade/openapitest"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
)

// everyPath iterates over the documented paths that have the method, with their parameters filled in.
func everyPath(t *testing.T, method string, with func(path string)) {
	t.Helper()
	doc, err := openapitest.Document()
	if err != nil {
		t.Fatal(err)
	}
	values := strings.NewReplacer("{project_id}", project, "{queue_id}", queueID, "{group_id}", groupID, "{message_id}", "019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f", "{sequence}", "7")
	n := 0
	for path, item := range doc.Paths.Map() {
		if item.GetOperation(method) == nil {
			continue
		}
		n++
		path = values.Replace(openapitest.FullPath(doc, path))
		for open := strings.IndexByte(path, '{'); open >= 0; open = strings.IndexByte(path, '{') {
			path = path[:open] + "x" + path[strings.IndexByte(path, '}')+1:]
		}
		with(path)
	}
	if n == 0 {
		t.Errorf("no path takes %s", method)
	}
}

func TestHEADMatchesGETAndConsumesNothing(t *testing.T) {
	f := populated()
	s := serve(t, f, nil)
	const id = "X-Request-Id"
	everyPath(t, http.MethodGet, func(path string) {
		before := f.called()
		head := s.with(s.plain, http.MethodHead, path, "", "X-Auth-Token", "operator", id, "0123456789")
		if strings.HasSuffix(path, groupID+"/messages") || strings.HasSuffix(path, "/bulk/messages") || strings.HasSuffix(path, "/deadletters") {
			if head.status != 405 || head.header.Get("Allow") != "GET" || f.called() != before {
				t.Errorf("HEAD %s: status %d, Allow %q, called %s", path, head.status, head.header.Get("Allow"), f.called())
			}
			return
		}
		get := s.with(s.plain, http.MethodGet, path, "", "X-Auth-Token", "operator", id, "0123456789")
		if head.status != get.status || head.body != "" {
			t.Errorf("HEAD %s: status %d, want %d; body %q", path, head.status, get.status, head.body)
		}
		for name := range get.header {
			if got, want := head.header.Get(name), get.header.Get(name); got != want && name != "Date" {
				t.Errorf("HEAD %s: %s is %q, want %q", path, name, got, want)
			}
		}
	})
}

func TestHEADOfAStreamEndsImmediately(t *testing.T) {
	s, _ := live(t, nil)
	if got := s.with(s.plain, http.MethodHead, base+"/events", ""); got.status != 200 || got.header.Get("Content-Type") != "text/event-stream" {
		t.Errorf("status %d, %v", got.status, got.header)
	}
}

func TestExtraSlashesAreIgnored(t *testing.T) {
	s := serve(t, populated(), nil)
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete} {
		everyPath(t, method, func(path string) {
			if strings.HasSuffix(path, "/") || path == "/v3" {
				return // the slash has a meaning of its own
			}
			want := s.with(s.plain, method, path, "", "X-Request-Id", "0123456789")
			for _, sent := range []string{path + "/", "/" + path, strings.ReplaceAll(path, "/", "//"), path + "//"} {
				got := s.with(s.plain, method, sent, "", "X-Request-Id", "0123456789")
				// Some responses contain their own URL.
				if body := strings.ReplaceAll(got.body, sent, path); got.status != want.status || body != want.body {
					t.Errorf("%s %s: %d %.200s, want %d %.200s", method, sent, got.status, got.body, want.status, want.body)
				}
			}
		})
	}
}

// An empty variable in a user's script must not turn the request into a different operation.
func TestEmptyPathParameterMatchesNoOtherRoute(t *testing.T) {
	f := &fake{}
	s := serve(t, f, nil)
	for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		everyPath(t, method, func(path string) {
			for _, value := range []string{project, queueID, groupID, "x"} {
				if !strings.Contains(path+"/", "/"+value+"/") {
					continue
				}
				sent := strings.TrimSuffix(strings.Replace(path+"/", "/"+value+"/", "//", 1), "/")
				if got := s.with(s.plain, method, sent, "{}"); got.status < 400 {
					t.Errorf("%s %s: %d %s", method, sent, got.status, got.body)
				}
			}
		})
	}
	if did := f.called(); did != "RotateKey" { // deletes the tag with the empty key
		t.Errorf("called were %s", did)
	}
}

func TestSignaturesCoverThePathAsItWasSent(t *testing.T) {
	var signed string
	f := populated()
	f.signature = func(r *http.Request, _ []byte) (tenancy.Identity, error) {
		signed = r.URL.Path
		return identity(project, tenancy.Manager), nil
	}
	s := serve(t, f, nil)
	path := "/" + base + "//queues/"
	if got := s.with(s.plain, http.MethodGet, path, "", "X-Auth-Token", "", "Authorization", "SDK-HMAC-SHA256 Access=a, Signature=good"); got.status != 200 || signed != path {
		t.Errorf("status %d, signed is %q, want %q", got.status, signed, path)
	}
}

func TestUnavailableUsesTheClientsErrorFormat(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		facade.Unavailable(w, r, "the node is starting")
	}))
	defer server.Close()
	checked, err := openapitest.NewTransport(nil)
	if err != nil {
		t.Fatal(err)
	}
	s := &service{t: t, server: server, client: &http.Client{CheckRedirect: testkit.NoRedirect, Transport: checked}}
	for _, path := range []string{base + "/queues", groupPath + "/messages", "/v3/auth/tokens", "/admin/v1/projects"} {
		got := s.do(http.MethodGet, path, "", "X-Request-Id", "0123456789")
		if got.status != 503 || got.header.Get("Retry-After") != "1" || got.header.Get("X-Request-Id") != "0123456789" || !strings.Contains(got.body, "the node is starting") {
			t.Errorf("%s: %d %s, %v", path, got.status, got.body, got.header)
		}
	}

	// SQS clients retry only errors that they can parse.
	s.client = &http.Client{CheckRedirect: testkit.NoRedirect}
	for kind, want := range map[string]string{
		"application/x-amz-json-1.0": `"__type":"com.amazonaws.sqs#ServiceUnavailable"`, "application/x-www-form-urlencoded": "<Code>ServiceUnavailable</Code>",
	} {
		got := s.do(http.MethodPost, "/", "", "Content-Type", kind)
		if got.status != 503 || got.header.Get("X-Amzn-Requestid") == "" || !strings.Contains(got.body, want) {
			t.Errorf("%s: %d %s, %v", kind, got.status, got.body, got.header)
		}
	}
}
