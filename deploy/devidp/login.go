package devidp

import (
	"bytes"
	"context"
	_ "embed"
	"html/template"
	"log/slog"
	"net/http"
)

//go:embed login.html
var loginPage string

// login asks for name and password, between the redirect from op and the one back.
type login struct {
	store *store
	log   *slog.Logger
	path  string // of the issuer
	hint  string
	back  func(ctx context.Context, request string) string
}

func (l login) show(w http.ResponseWriter, r *http.Request) {
	l.render(w, r, http.StatusOK, page{Request: r.FormValue("request")})
}

func (l login) check(w http.ResponseWriter, r *http.Request) {
	id, name := r.PostFormValue("request"), r.PostFormValue("username")
	if err := l.store.signIn(id, name, r.PostFormValue("password")); err != nil {
		l.log.LogAttrs(r.Context(), slog.LevelInfo, "sign-in refused", slog.Any("error", err))
		l.render(w, r, http.StatusUnauthorized, page{Request: id, Message: err.Error()})
		return
	}
	http.Redirect(w, r, l.back(r.Context(), id), http.StatusSeeOther)
}

type page struct {
	Action, Request, Message, Hint string
	Device, Done                   bool // the page approves a device; it has been approved
	UserCode                       string
}

func (l login) render(w http.ResponseWriter, r *http.Request, status int, p page) {
	p.Action, p.Hint = l.path+"/login", l.hint
	if p.Device {
		p.Action = l.path + "/device"
	}
	t, err := template.New("login").Parse(loginPage)
	var b bytes.Buffer
	if err == nil {
		err = t.Execute(&b, p)
	}
	if err != nil {
		l.log.LogAttrs(r.Context(), slog.LevelError, "failed to render the sign-in page", slog.Any("error", err))
		http.Error(w, "failed to render the sign-in page", http.StatusInternalServerError)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = b.WriteTo(w)
}
