package console

import (
	"bytes"
	_ "embed"
	"html/template"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
)

//go:embed pages/message.html
var messagePage string

// message is a page without the application: the application was not built, or a user signs in or
// out.
type message struct {
	Title, Text, Hint string
	Again             string // URL that tries again, "" without one
	// Post, if set, is where the page sends the fields without a click.
	Post   string
	Fields map[string]string
}

func (c *Console) show(w http.ResponseWriter, status int, m message) {
	nonce := policy(w)
	page, err := template.New("message").Parse(messagePage)
	var b bytes.Buffer
	if err == nil {
		err = page.Execute(&b, struct {
			message
			Nonce, RequestID string
		}{m, nonce, w.Header().Get("X-Request-Id")})
	}
	if err != nil {
		c.o.Log.Error("failed to render a console page", slog.Any("err", err))
		b.Reset()
		b.WriteString("<!doctype html><title>Error</title>The page could not be rendered.")
	}
	h := w.Header()
	if m.Post != "" {
		// The provider may redirect the browser several times on the way back.
		h.Set("Content-Security-Policy", strings.Replace(h.Get("Content-Security-Policy"), "form-action 'self'", "form-action *", 1))
	}
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Length", strconv.Itoa(b.Len()))
	w.WriteHeader(status)
	_, _ = b.WriteTo(w) // a client that does not take it is no error of ours
}
