// Package openapitest validates the service's responses against the description of its
// API. It is for tests; the service itself does not need it.
package openapitest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"dms/facade"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
)

// DMS returns a message's body as it was sent, also if an object in it repeats a name. kin-openapi's own decoder rejects that.
func init() {
	openapi3filter.RegisterBodyDecoder("application/json", func(body io.Reader, _ http.Header, _ *openapi3.SchemaRef, _ openapi3filter.EncodingFn) (any, error) {
		var value any
		d := json.NewDecoder(body)
		d.UseNumber()
		err := d.Decode(&value)
		return value, err
	})
}

// Transport fails requests whose URL, method, status, response headers or response body do not match the description.
type Transport struct {
	base http.RoundTripper
	doc  *openapi3.T
}

// NewTransport returns a transport over base, http.DefaultTransport if that is nil. It fails if the description itself is not valid.
func NewTransport(base http.RoundTripper) (*Transport, error) {
	if base == nil {
		base = http.DefaultTransport
	}
	doc, err := Document()
	if err != nil {
		return nil, err
	}
	return &Transport{base: base, doc: doc}, nil
}

// Document returns the validated description, which callers must not modify. It is read once: that takes 1 s with the race detector.
var Document = sync.OnceValues(func() (*openapi3.T, error) { return Load(context.Background(), facade.OpenAPI()) })

// RoundTrip implements http.RoundTripper. The body of the response has been read to its end when it returns.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	return RoundTrip(t.base, req, t.check)
}

// RoundTrip sends a request through base, reads the whole response, and fails if check rejects it.
func RoundTrip(base http.RoundTripper, req *http.Request, check func(*http.Request, *http.Response, []byte) error) (*http.Response, error) {
	res, err := base.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(res.Body)
	if closeErr := res.Body.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return nil, fmt.Errorf("read the answer to %s %s: %w", req.Method, req.URL.Path, err)
	}
	if err := check(req, res, body); err != nil {
		return nil, fmt.Errorf("%s %s: status %d is not as described: %w; body: %.500s", req.Method, req.URL.Path, res.StatusCode, err, body)
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
	return res, nil
}

func (t *Transport) check(req *http.Request, res *http.Response, body []byte) error {
	route := Route(t.doc, req.Method, req.URL.EscapedPath())
	if route == nil {
		return errors.New("no such operation is described")
	}
	input := &openapi3filter.ResponseValidationInput{
		RequestValidationInput: &openapi3filter.RequestValidationInput{Request: req, Route: route},
		Status:                 res.StatusCode,
		Header:                 res.Header,
		Options:                &openapi3filter.Options{IncludeResponseStatus: true},
	}
	if res.StatusCode == http.StatusNoContent && len(body) > 0 {
		return fmt.Errorf("a body of %d bytes where there is none", len(body))
	}
	return openapi3filter.ValidateResponse(req.Context(), input.SetBodyBytes(body))
}

// Route returns the described operation of a call, or nil. The matching path with the fewest parameters wins.
func Route(doc *openapi3.T, method, path string) (best *routers.Route) {
	fewest := 0
	for template, item := range doc.Paths.Map() {
		op := item.GetOperation(method)
		if op == nil {
			continue
		}
		for _, server := range Servers(doc, item) {
			params, ok := fits(strings.TrimSuffix(server.URL, "/")+template, path)
			if ok && (best == nil || params < fewest) {
				best = &routers.Route{Spec: doc, Server: server, Path: template, PathItem: item, Method: method, Operation: op}
				fewest = params
			}
		}
	}
	return best
}

// Servers returns the servers of a path.
func Servers(doc *openapi3.T, item *openapi3.PathItem) openapi3.Servers {
	if len(item.Servers) > 0 {
		return item.Servers
	}
	return doc.Servers
}

// fits reports whether a path fits a template, and how many parameters that has.
func fits(template, path string) (params int, ok bool) {
	more := true
	for want := range strings.SplitSeq(template, "/") {
		if !more {
			return 0, false
		}
		var got string
		got, path, more = strings.Cut(path, "/")
		if strings.HasPrefix(want, "{") && got != "" {
			params++
		} else if want != got {
			return 0, false
		}
	}
	return params, !more
}
