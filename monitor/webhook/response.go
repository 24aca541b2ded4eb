package webhook

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"strings"

	"dms/mapping/dms"
)

// maxKept is how many bytes of a failed response a caller gets. It exceeds what is shown, because secrets and white space are removed.
const maxKept = 2 << 10

// notePeer has a request set peer to the address of its connection. The host's name proves nothing, because it can resolve to another
// address at any time.
func notePeer(ctx context.Context, peer *netip.AddrPort) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		address, _ := info.Conn.RemoteAddr().(*net.TCPAddr)
		*peer = address.AddrPort()
	}})
}

// keepResponse reads the start of a body. It returns nil if the body is empty or compressed.
func (p *Pusher) keepResponse(req *http.Request, res *http.Response, peer netip.AddrPort) *dms.PushResponse {
	if !p.showInternal && (guard{}).check(peer, req.URL.Scheme == "http") != nil {
		return &dms.PushResponse{Withheld: true}
	}
	if encoding := res.Header.Get("Content-Encoding"); encoding != "" && !strings.EqualFold(encoding, "identity") {
		return nil
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, maxKept))
	if len(body) == 0 {
		return nil
	}
	return &dms.PushResponse{Body: body, Cut: err != nil || len(body) == maxKept, Signature: req.Header.Get("Webhook-Signature")}
}
