package middleware

import (
	"encoding/json"
	"net/http"
	"strconv"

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

// NoContent responds with 204.
func (c *Call) NoContent() error {
	c.Writer.WriteHeader(http.StatusNoContent)
	return nil
}

// WriteJSON writes a JSON response. The body is complete before the status is sent, so that an error cannot truncate it.
func WriteJSON(w http.ResponseWriter, status int, body []byte) error {
	return WriteBody(w, status, "application/json", body)
}

// WriteBody writes a complete response.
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
			quoted, err := json.Marshal(s)
			if err != nil { // encoding a string cannot fail
				return append(dst, `""`...)
			}
			return append(dst, quoted...)
		}
	}
	dst = append(dst, '"')
	dst = append(dst, s...)
	return append(dst, '"')
}
