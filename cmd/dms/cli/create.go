package cli

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"syscall"

	"dms/facade/client"
)

// postOnce creates a project, a secret or an alarm. If the outcome is unknown, it retries under the same idempotency key,
// because repeating the command would create another.
func (s *session) postOnce(path string, body any) (json.RawMessage, error) {
	ctx := client.WithKey(s.cmd.Context(), rand.Text())
	post := func() (response json.RawMessage, err error) {
		err = s.Call(ctx, http.MethodPost, path, body, &response)
		return response, err
	}
	response, err := post()
	if !hasUnknownOutcome(err) {
		return response, err
	}
	return retryTransient(ctx, post)
}

// hasUnknownOutcome reports whether a request may have taken effect despite its error.
func hasUnknownOutcome(err error) bool {
	if rejection, ok := errors.AsType[*client.Error](err); ok {
		return rejection.Status > http.StatusNotImplemented // 503 of the service, or 502 and 504 of a proxy
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || os.IsTimeout(err)
}
