package facade

import (
	"io"
	"net/http"
	"time"
)

const (
	// serverDiscards is how much of an unread request body net/http discards. With more left, it closes the connection.
	serverDiscards = 256 << 10
	// discardBytes and discardTime limit the work for the body of a rejected request.
	discardBytes = 16 << 20
	discardTime  = 5 * time.Second
)

// reject writes an error response and then discards a large unread body. Many clients read the response only after they have
// sent the whole request, and would see a connection reset instead. r is the original request: c.r may have a canceled context.
func (a *API) reject(c *call, r *http.Request, err error) {
	c.shortenReadTime()
	a.errors.write(c.w, r, err)
	small := r.ContentLength >= 0 && r.ContentLength <= serverDiscards
	if small || c.body != nil || r.ContentLength > discardBytes || r.ProtoMajor != 1 || r.Header.Get("Expect") != "" {
		return
	}
	control := http.NewResponseController(c.w)
	if control.SetReadDeadline(time.Now().Add(discardTime)) == nil && control.Flush() == nil {
		_, _ = io.CopyN(io.Discard, r.Body, discardBytes) // the client may stop sending once it has the response
	}
}
