package gate

import (
	"net/http"
	"regexp"
)

var validHost = regexp.MustCompile(`^[A-Za-z0-9.:\[\]_-]{1,255}$`)

// BaseURL returns the scheme and host at which the client reaches this service: the public URL, or else the host of the request.
// A trusted proxy that terminates TLS reports the scheme.
func (g *Gate) BaseURL(r *http.Request) string {
	if g.o.PublicURL != "" {
		return g.o.PublicURL
	}
	scheme := "http://"
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") != "" && g.o.Proxies.Confidential(r) {
		scheme = "https://"
	}
	if !validHost.MatchString(r.Host) {
		return scheme + "localhost" // never echo a malformed host
	}
	return scheme + r.Host
}

// PublicHost returns the host of the public URL, or "" if none is configured.
func (g *Gate) PublicHost() string { return g.publicHost }
