// Package client calls the REST API below /v2 with the types of package api, for the CLI and for tests.
package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"dms/facade/api"
)

// Options configure a Client. Endpoint, Project and Token are required.
type Options struct {
	Endpoint string // base URL of the service, for example https://dms.example.org
	Project  string // id of the project, 32 hexadecimal digits
	// Token returns the credential of a request. It is called for every request, so that it can renew the credential.
	Token func(context.Context) (string, error)
	// HTTP sends the requests. nil means no time limit but the context's, because consuming waits for up to a minute. New copies the client
	// and disables redirects, which would forward the token.
	HTTP *http.Client
}

func Fixed(token string) func(context.Context) (string, error) {
	return func(context.Context) (string, error) { return token, nil }
}

// Client makes calls for one project. Several goroutines may use it.
type Client struct {
	root  string
	base  string
	token func(context.Context) (string, error)
	http  *http.Client
}

// New checks the options. It does not connect.
func New(o Options) (*Client, error) {
	u, err := url.Parse(o.Endpoint)
	switch {
	case err != nil:
		return nil, fmt.Errorf("client: endpoint: %w", err)
	case u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return nil, errors.New("client: the endpoint must be an http or https URL")
	case o.Project == "":
		return nil, errors.New("client: the project is missing")
	case o.Token == nil:
		return nil, errors.New("client: the token is missing")
	}
	root := strings.TrimSuffix(o.Endpoint, "/")
	var own http.Client
	if o.HTTP != nil {
		own = *o.HTTP
	}
	own.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &Client{root: root, base: root + "/v2/" + url.PathEscape(o.Project), token: o.Token, http: &own}, nil
}

type Error struct {
	Status     int
	Code       string // for example "DMS.10240401"
	Message    string
	RequestID  string
	RetryAfter time.Duration // the wait that the service requests; 0 if none
}

func (e *Error) Error() string {
	text := strings.TrimSpace(fmt.Sprintf("%d %s", e.Status, e.Code)) + ": " + e.Message
	if e.RequestID != "" {
		text += " (request " + e.RequestID + ")"
	}
	return text
}

const largestResponse = 64 << 20

// Call does a request for which there is no function here. The path is below that of the project, or begins with /admin.
func (c *Client) Call(ctx context.Context, method, path string, in, out any) error {
	return c.call(ctx, method, path, nil, in, out)
}

func request[T any](ctx context.Context, c *Client, method, path string, query url.Values, in any) (out T, err error) {
	err = c.call(ctx, method, path, query, in, &out)
	return out, err
}

// document is a request body that is sent unchanged. The service detects its format.
type document []byte

// call does one request. in is the body, or nil. out gets the response, unless it is nil.
func (c *Client) call(ctx context.Context, method, path string, query url.Values, in, out any) error {
	var body []byte
	if in != nil {
		var err error
		if body, err = encode(in); err != nil {
			return fmt.Errorf("%s %s: %w", method, path, err)
		}
	}
	u := c.base + path
	if strings.HasPrefix(path, "/admin/") {
		u = c.root + path
	}
	if encoded := query.Encode(); encoded != "" {
		u += "?" + encoded
	}
	req, err := http.NewRequestWithContext(ctx, method, u, bytes.NewReader(body))
	if err != nil {
		return err
	}
	token, err := c.token(ctx)
	if err != nil {
		return fmt.Errorf("token for %s %s: %w", method, path, err)
	}
	req.Header.Set("X-Auth-Token", token)
	if in != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if k, ok := ctx.Value(keyOfSend{}).(string); ok {
		req.Header.Set("Idempotency-Key", k)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close() //nolint:errcheck // it is read to its end, or of no use
	response, err := io.ReadAll(io.LimitReader(res.Body, largestResponse))
	if err != nil {
		return fmt.Errorf("%s %s: read the response: %w", method, path, err)
	}
	if res.StatusCode >= 300 {
		return rejection(res, response)
	}
	if out == nil || len(response) == 0 {
		return nil
	}
	if err := json.Unmarshal(response, out); err != nil {
		return fmt.Errorf("%s %s: decode the response: %w", method, path, err)
	}
	return nil
}

// encode is json.Marshal without HTML escaping. It returns a document or a json.RawMessage unchanged.
func encode(v any) ([]byte, error) {
	if file, ok := v.(document); ok {
		return file, nil
	}
	if raw, ok := v.(json.RawMessage); ok && raw != nil {
		return raw, json.Unmarshal(raw, new(json.RawMessage))
	}
	return api.Marshal(v)
}

func rejection(res *http.Response, response []byte) error {
	e := &Error{Status: res.StatusCode, Message: http.StatusText(res.StatusCode), RequestID: res.Header.Get("X-Request-Id")}
	if to, err := res.Location(); err == nil && res.StatusCode/100 == 3 {
		e.Message = fmt.Sprintf("the endpoint redirects to %s://%s; redirects are not followed, so use the service's own URL", to.Scheme, to.Host)
	}
	var rest api.Error
	var admin api.Problem
	if json.Unmarshal(response, &rest) == nil && rest.Code != "" { // a proxy may respond in another format
		e.Code, e.Message = rest.Code, rest.Message
	} else if json.Unmarshal(response, &admin) == nil && admin.Detail != "" {
		e.Code, e.Message = admin.Code, admin.Detail
	}
	if s, err := strconv.Atoi(res.Header.Get("Retry-After")); err == nil && s > 0 {
		e.RetryAfter = time.Duration(s) * time.Second
	}
	return e
}
