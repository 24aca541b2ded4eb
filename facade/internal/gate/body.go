package gate

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"dms/facade/internal/apierror"
	"dms/mapping/dms"
)

// ErrIncompleteBody is the cause of the error for an upload that timed out or was interrupted.
var ErrIncompleteBody = errors.New("incomplete request body")

// readBody reads the whole body, once. Signature verification may need it before the handler runs.
func (c *Call) readBody() error {
	if c.bodyRead {
		return nil
	}
	if c.Route.Public {
		c.shortenReadTimeout()
	}
	c.bodyRead = true
	limit := c.Route.MaxBody
	if c.Request.ContentLength > limit {
		c.Writer.Header().Set("Connection", "close") // the rest of the body is not read
		return c.tooLarge(c.Request.ContentLength)
	}
	src := http.MaxBytesReader(c.Writer, c.Request.Body, limit)
	var body []byte
	var err error
	if n := c.Request.ContentLength; n > 0 {
		body = make([]byte, n)
		_, err = io.ReadFull(src, body)
	} else {
		body, err = io.ReadAll(src)
	}
	c.Info.received = int64(len(body))
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return c.tooLarge(0)
	}
	if err != nil {
		return &dms.Error{Code: dms.BadRequest, Message: "failed to read the complete request body", Err: fmt.Errorf("%w: %w", ErrIncompleteBody, err)}
	}
	c.Body = body
	return nil
}

// readBodyFirst reads the body before the request enters a pool. The sender may be unauthenticated or slow, so these bytes are
// limited per address.
func (g *Gate) readBodyFirst(c *Call) error {
	size := c.Request.ContentLength
	if c.bodyRead || size == 0 {
		return c.readBody()
	}
	if size < 0 || size > c.Route.MaxBody {
		size = c.Route.MaxBody
	}
	done, err := g.admitUpload(c, size)
	if err != nil {
		return err
	}
	defer done()
	return c.readBody()
}

// admitUpload counts a body against the limit of its address until the caller calls done. A body above that limit is admitted alone,
// because no retry could succeed otherwise.
func (g *Gate) admitUpload(c *Call, size int64) (done func(), err error) {
	source, counted := c.Info.source, min(int(size), g.o.Limits.UploadsPerSource)
	if !g.limiters.uploads.Take(source, counted) {
		return nil, dms.Errorf(dms.TooManyRequests, "too many concurrent uploads from this address (limits.uploads_per_source); retry later")
	}
	return func() { g.limiters.uploads.Return(source, counted) }, nil
}

// ReadPublicBody reads the body of an unauthenticated request, for a protocol that finds its operation there.
func (g *Gate) ReadPublicBody(c *Call) error { return g.readBodyFirst(c) }

// shortenReadTimeout reduces the time that the client has to send the rest of its body.
func (c *Call) shortenReadTimeout() {
	if !c.bodyRead && c.Request.ContentLength != 0 {
		// Reading the body reports any error.
		_ = http.NewResponseController(c.Writer).SetReadDeadline(time.Now().Add(unauthenticatedReadTimeout))
	}
}

// tooLarge returns the error for an oversized body. size is 0 if the client did not declare it.
func (c *Call) tooLarge(size int64) error {
	if c.Route.Class == Sends && c.Route.Bulk {
		return dms.Errorf(dms.MessageTooBig, "the request body must have at most %d bytes; split the request", c.Route.MaxBody)
	}
	if c.Route.Class == Sends {
		return apierror.SendTooLarge(size)
	}
	code := dms.BadManageBody
	if c.Route.Messages {
		code = dms.BadRequest
	}
	return dms.Errorf(code, "the request body must have at most %d bytes", c.Route.MaxBody)
}
