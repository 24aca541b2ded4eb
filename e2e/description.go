package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dms/facade/openapitest"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
)

// Description is the OpenAPI document that the service serves of itself.
type Description struct {
	doc   *openapi3.T
	valid sync.Map // of validError; kin-openapi compiles the schemas again for every response that it validates
}

// validError identifies error responses that differ only in their generated request ID and their date.
type validError struct {
	operation    *openapi3.Operation
	status       int
	header, body string
}

// ReadDescription reads and checks the document.
func ReadDescription(ctx context.Context, document []byte) (*Description, error) {
	doc, err := openapitest.Load(ctx, document)
	if err != nil {
		return nil, err
	}
	return &Description{doc: doc}, nil
}

// Operation is one described method of a path.
type Operation struct {
	ID      string
	Method  string
	Path    string   // template, below each of the prefixes
	Prefix  []string // "" for a path that stands at the root
	NoToken bool     // it can be called without a credential
}

// operatorPrefix is where operators' operations are. Their errors have a shape of their
// own, which the description tells.
const operatorPrefix = "/admin/"

// Operators reports whether the operation is one of operators.
func (o Operation) Operators() bool { return strings.HasPrefix(o.Path, operatorPrefix) }

// Operations returns all that is described, ordered by ID.
func (d *Description) Operations() []Operation {
	var all []Operation
	for path, item := range d.doc.Paths.Map() {
		for method, op := range item.Operations() {
			o := Operation{ID: op.OperationID, Method: method, Path: path}
			o.NoToken = op.Security != nil && len(*op.Security) == 0
			for _, s := range openapitest.Servers(d.doc, item) {
				o.Prefix = append(o.Prefix, strings.TrimSuffix(s.URL, "/"))
			}
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b Operation) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// Transport makes calls and fails those whose answers are not as described: an answer
// without a request ID, an error that is not an object of five strings (or, of the
// identity operations, not one of theirs), and, for a URL that is described, a status, a
// header or a body of another shape.
type Transport struct {
	Base        http.RoundTripper
	Description *Description
}

// RoundTrip implements http.RoundTripper. The body of the answer has been read to its
// end when it returns.
func (t Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	return openapitest.RoundTrip(t.Base, req, t.check)
}

func (t Transport) check(req *http.Request, res *http.Response, body []byte) error {
	id := res.Header.Get("X-Request-Id")
	if id == "" {
		return fmt.Errorf("there is no X-Request-Id")
	}
	route := openapitest.Route(t.Description.doc, req.Method, req.URL.EscapedPath())
	if res.StatusCode >= http.StatusBadRequest && !identity(route) && !strings.HasPrefix(req.URL.Path, operatorPrefix) {
		if err := checkError(body, id); err != nil {
			return err
		}
	}
	if res.StatusCode == http.StatusNoContent && len(body) > 0 {
		return fmt.Errorf("a body of %d bytes where there is none", len(body))
	}
	if route == nil {
		if res.StatusCode < http.StatusBadRequest {
			return fmt.Errorf("the operation is not described")
		}
		return nil
	}
	var known validError
	if res.StatusCode >= http.StatusBadRequest && generatedID.MatchString(id) {
		header := res.Header.Clone()
		header.Del("Date")
		header.Del("X-Request-Id")
		known = validError{route.Operation, res.StatusCode, fmt.Sprint(header), strings.ReplaceAll(string(body), id, "\x00")}
		if _, ok := t.Description.valid.Load(known); ok {
			return nil
		}
	}
	input := &openapi3filter.ResponseValidationInput{
		RequestValidationInput: &openapi3filter.RequestValidationInput{Request: req, Route: route},
		Status:                 res.StatusCode,
		Header:                 res.Header,
		Options:                &openapi3filter.Options{IncludeResponseStatus: true},
	}
	err := openapi3filter.ValidateResponse(req.Context(), input.SetBodyBytes(body))
	if err == nil {
		t.Description.valid.Store(known, nil)
	}
	return err
}

var generatedID = regexp.MustCompile(`^[0-9a-f-]{36}$`)

// identity reports whether an operation is one of those whose errors have the shape of
// OpenStack's identity service, which is as described.
func identity(route *routers.Route) bool {
	return route != nil && (route.Path == "/" || route.Path == "/v3" || strings.HasPrefix(route.Path, "/v3/"))
}

// checkError demands the five strings on which all known clients agree.
func checkError(body []byte, requestID string) error {
	var members map[string]any
	if err := json.Unmarshal(body, &members); err != nil {
		return fmt.Errorf("the error is not an object: %w", err)
	}
	want := []string{"code", "error_code", "error_msg", "message", "request_id"}
	if got := slices.Sorted(maps.Keys(members)); !slices.Equal(got, want) {
		return fmt.Errorf("the error has the members %v, not %v", got, want)
	}
	for name, v := range members {
		if s, ok := v.(string); !ok || s == "" {
			return fmt.Errorf("%s of the error is %v, not a text", name, v)
		}
	}
	number := strings.TrimPrefix(members["error_code"].(string), "DMS.")
	switch {
	case members["request_id"] != requestID:
		return fmt.Errorf("the error has request_id %v, the header %s", members["request_id"], requestID)
	case members["code"] != number:
		return fmt.Errorf("the error has error_code %v but code %v", members["error_code"], members["code"])
	case members["message"] != members["error_msg"]:
		return fmt.Errorf("the error has two different texts")
	}
	return nil
}
