package middleware

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"time"

	"dms/facade/apierror"
	"dms/tenancy/base/errcode"
)

// JSON responds with v as JSON. A failed write is not an error of the service.
func (c *Call) JSON(status int, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return errcode.Wrap(errcode.Internal, err)
	}
	_ = WriteJSON(c.Writer, status, body)
	return nil
}

func (c *Call) NoContent() error {
	c.Writer.WriteHeader(http.StatusNoContent)
	return nil
}

// WriteJSON writes a JSON response. The body is complete before the status is sent, so that an error cannot truncate it.
func WriteJSON(w http.ResponseWriter, status int, body []byte) error {
	return WriteBody(w, status, "application/json", body)
}

func WriteBody(w http.ResponseWriter, status int, contentType string, body []byte) error {
	h := w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, err := w.Write(body)
	return err
}

// AppendJSONString appends s as a JSON string.
func AppendJSONString(dst []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < 0x20 || c > 0x7e || c == '"' || c == '\\' {
			quoted, _ := json.Marshal(s) // encoding a string cannot fail
			return append(dst, quoted...)
		}
	}
	dst = append(dst, '"')
	dst = append(dst, s...)
	return append(dst, '"')
}

// A Protocol writes errors in the format that one API's clients expect.
type Protocol interface {
	WriteError(http.ResponseWriter, *http.Request, error)
}

// WriteError records an error for the log, and writes it in the request's protocol. The request must have passed Wrap.
func WriteError(w http.ResponseWriter, r *http.Request, err error) {
	info := InfoOf(r.Context())
	row, _ := apierror.Lookup(err)
	info.Code, info.cause, info.clientGone = row.Text(), apierror.Cause(err), r.Context().Err() != nil && !info.interrupted
	info.authFailed = row.Status == http.StatusUnauthorized
	info.overLimit = row.Code == errcode.TooManyRequests || row.Code == errcode.QuotaExceeded && info.sends
	switch {
	case w.Header().Get("Retry-After") != "": // a limit has set a better value
	case row.Code == errcode.QuotaExceeded && info.sends: // waiting does not help with the other quotas
		w.Header().Set("Retry-After", retryWhenFull)
	case row.Code == errcode.ProjectFrozen:
		w.Header().Set("Retry-After", retryWhenFrozen)
	case row.Code == errcode.TooManyRequests: // whichever status the protocol has for it
		w.Header().Set("Retry-After", defaultRetryAfter)
	}
	info.protocol.WriteError(w, r, err)
	discardBody(w, r)
}

// Reject writes an error response to a request that does not reach a gate.
func Reject(w http.ResponseWriter, r *http.Request, p Protocol, err error) {
	info := &Info{RequestID: requestID(r.Header.Get("X-Request-Id")), protocol: p}
	setHeaders(w.Header(), info.RequestID)
	WriteError(w, r.WithContext(context.WithValue(r.Context(), infoKey{}, info)), err)
}

// defaultRetryAfter is the default Retry-After, in seconds. It is short because most limits count concurrent requests.
const defaultRetryAfter = "1"

// SetErrorHeaders sets the headers that HTTP clients expect with an error status.
func SetErrorHeaders(h http.Header, status int) {
	switch status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", "Bearer")
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		if h.Get("Retry-After") == "" { // a limit may have set a better value
			h.Set("Retry-After", defaultRetryAfter)
		}
	}
}

const (
	// serverDiscards is how much of an unread request body net/http discards, unless the client has sent "Connection: close".
	serverDiscards = 256 << 10
	// discardBytes and discardTime limit the work for the body of a rejected request.
	discardBytes = 256 << 20
	discardTime  = 5 * time.Second
)

// reject writes the error of a call. r is the original request: c.Request may have a canceled context.
func reject(c *Call, r *http.Request, err error) {
	c.Info.bodyEnded = c.Info.bodyEnded || c.Body != nil
	c.Body, c.Route.Handler = nil, nil // no limit counts the body while a slow client reads the error
	c.shortenReadTimeout()
	WriteError(c.Writer, r, err)
}

// discardBody reads the rest of a rejected request. A client that reads only after sending would otherwise see a connection reset.
func discardBody(w http.ResponseWriter, r *http.Request) {
	small := r.ContentLength == 0 || r.ContentLength > 0 && r.ContentLength <= serverDiscards && !r.Close
	if small || InfoOf(r.Context()).bodyEnded || r.ContentLength > discardBytes || r.ProtoMajor != 1 || r.Header.Get("Expect") != "" {
		return
	}
	if control := http.NewResponseController(w); control.SetReadDeadline(time.Now().Add(discardTime)) == nil && control.Flush() == nil {
		_, _ = io.CopyN(io.Discard, r.Body, discardBytes) // the client may stop sending once it has the response
	}
}
