package aws

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"dms/facade/middleware"
	"dms/facade/sqs"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Special cases for clients of a service on their own machine.

// anyCaller returns the caller of a request whose credentials are not verified.
func (a *Adapter) anyCaller(r *http.Request) (tenancy.Identity, error) {
	if a.mayBeCrossSite(r) {
		return tenancy.Identity{}, errcode.Errorf(errcode.AccessDenied, "cross-site requests are rejected with --any-credentials: use an SQS client, or a loopback host name")
	}
	if a.o.KeyIdentity != nil {
		owner := a.o.KeyIdentity(sqs.KeyID(r))
		if project, ok := middleware.OnlyProject(owner); ok && !a.o.AnyCaller.Member(project) {
			return owner, nil
		}
	}
	return *a.o.AnyCaller, nil
}

// isEmulatorURL reports whether a request is for a queue URL of the form /queue/NAME, which SQS emulators use.
func (a *Adapter) isEmulatorURL(r *http.Request) bool {
	return a.o.AnyCaller != nil && strings.HasPrefix(r.URL.Path, "/queue/")
}

// mayBeCrossSite reports whether another web site may have caused the request.
func (a *Adapter) mayBeCrossSite(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "same-origin" && site != "none" {
		return true
	}
	origin := r.Header.Get("Origin")
	if isLoopback(r.Host) || r.Host == a.gate.PublicHost() {
		return origin != "" && origin != "http://"+r.Host && origin != "https://"+r.Host
	}
	// A site can point its own name at this machine. Over plain HTTP, browsers then send neither header with a GET.
	return origin != "" || r.Method != http.MethodPost
}

// isLoopback reports whether a host, with or without a port, always means this machine.
func isLoopback(host string) bool {
	name := strings.ToLower((&url.URL{Host: host}).Hostname())
	address, err := netip.ParseAddr(name)
	return err == nil && address.IsLoopback() || name == "localhost" || strings.HasSuffix(name, ".localhost")
}

// baseURL returns the scheme and host of queue URLs. Some clients omit the port from the Host header. It is restored for
// direct loopback connections, where the port of the listener is the one that the client has dialled.
func (a *Adapter) baseURL(r *http.Request) string {
	base := a.gate.BaseURL(r)
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	direct := ok && local.IP.IsLoopback() && isLoopback(r.Host) && r.Header.Get("X-Forwarded-For") == "" && r.Header.Get("Forwarded") == ""
	if !direct || a.o.PublicURL != "" || (&url.URL{Host: r.Host}).Port() != "" || local.Port == 80 || local.Port == 443 {
		return base
	}
	return base + ":" + strconv.Itoa(local.Port)
}
