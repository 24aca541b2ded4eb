package keystone

import (
	"net/http"
	"strconv"
	"strings"

	"dms/facade/internal/apierror"
	"dms/facade/internal/gate"
)

// Protocol writes errors in Keystone's format.
type Protocol struct{}

// Matches reports whether a request's path is below /v3.
func Matches(r *http.Request) bool { return strings.HasPrefix(r.URL.Path+"/", "/v3/") }

// WriteError implements gate.Protocol.
func (Protocol) WriteError(w http.ResponseWriter, _ *http.Request, err error) {
	row, message := apierror.Lookup(err)
	gate.SetErrorHeaders(w.Header(), row.Status)
	_ = gate.WriteJSON(w, row.Status, errorBody(row.Status, message)) // the client may have disconnected
}

// errorBody returns the error body that Keystone clients read.
func errorBody(status int, message string) []byte {
	body := strconv.AppendInt([]byte(`{"error":{"code":`), int64(status), 10)
	body = append(body, `,"message":`...)
	body = gate.AppendJSONString(body, message)
	body = append(body, `,"title":`...)
	body = gate.AppendJSONString(body, http.StatusText(status))
	return append(body, `}}`...)
}
