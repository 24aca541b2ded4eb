package rest

import (
	"encoding/json"
	"net/http"
	"strings"

	"dms/facade/apierror"
	"dms/facade/middleware"
)

// Protocol writes errors in the format of the REST API, or as problem details for the admin API.
type Protocol struct{}

// WriteError implements middleware.Protocol.
func (Protocol) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	row, message := apierror.Lookup(err)
	writeError(w, r, row, message)
}

func writeError(w http.ResponseWriter, r *http.Request, row apierror.Row, message string) {
	requestID := middleware.InfoOf(r.Context()).RequestID
	middleware.SetErrorHeaders(w.Header(), row.Status)
	if isAdminPath(r) {
		writeProblem(w, row, message, requestID)
		return
	}
	// All five fields are strings, because the official client cannot read other types.
	body := make([]byte, 0, 256)
	body = append(body, `{"error_code":"`...)
	body = append(body, row.Text()...)
	body = append(body, `","error_msg":`...)
	body = middleware.AppendJSONString(body, message)
	body = append(body, `,"code":"`...)
	body = append(body, row.LegacyText()...)
	body = append(body, `","message":`...)
	body = middleware.AppendJSONString(body, message)
	body = append(body, `,"request_id":`...)
	body = middleware.AppendJSONString(body, requestID)
	body = append(body, '}')
	_ = middleware.WriteJSON(w, row.Status, body) // the client may have disconnected
}

// adminPrefix starts the paths of the admin API. Its errors are RFC 9457 problem details, because no older client uses it.
const adminPrefix = "/admin/"

type problem struct {
	Type      string `json:"type"`
	Title     string `json:"title"`
	Status    int    `json:"status"`
	Detail    string `json:"detail"`
	Code      string `json:"code"`
	RequestID string `json:"request_id"`
}

func isAdminPath(r *http.Request) bool {
	return strings.HasPrefix("/"+strings.TrimLeft(r.URL.Path, "/"), adminPrefix)
}

func writeProblem(w http.ResponseWriter, row apierror.Row, message, requestID string) {
	body, err := json.Marshal(problem{
		Type: "about:blank", Title: http.StatusText(row.Status), Status: row.Status,
		Detail: strings.ToValidUTF8(message, "\uFFFD"), Code: string(row.Code), RequestID: requestID,
	})
	if err != nil {
		body = []byte(`{}`) // strings and a number can always be written
	}
	h := w.Header()
	h.Set("Content-Type", "application/problem+json")
	w.WriteHeader(row.Status)
	_, _ = w.Write(body) // the client may have disconnected
}
