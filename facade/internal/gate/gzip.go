package gate

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"

	"dms/mapping/dms"
	"dms/tenancy"
)

// checkEncoding rejects a Content-Encoding that the route does not accept.
func (c *Call) checkEncoding() error {
	encoding := strings.ToLower(strings.Join(c.Request.Header.Values("Content-Encoding"), ","))
	switch {
	case encoding == "" || encoding == "identity":
	case !c.Route.Gzip:
		return &dms.Error{Code: dms.BadEncoding}
	case encoding == "gzip" || encoding == "x-gzip":
		c.gzipped = true
	default:
		return dms.Errorf(dms.BadEncoding, "Content-Encoding must be gzip or identity")
	}
	return nil
}

// decompress replaces a gzipped body with its content, to which the route's body limit and the project's traffic limit apply.
// admitMemory has reserved one copy of the largest content. Any further memory is charged until the caller calls release.
func (g *Gate) decompress(c *Call) (release func(), err error) {
	if !c.gzipped || len(c.Body) == 0 {
		return func() {}, nil
	}
	var content []byte
	reader, err := gzip.NewReader(bytes.NewReader(c.Body))
	if err == nil {
		content, err = io.ReadAll(io.LimitReader(reader, c.Route.MaxBody+1))
	}
	size := int64(len(content))
	c.Info.received = max(c.Info.received, size)
	switch {
	case size > c.Route.MaxBody:
		return nil, dms.Errorf(dms.MessageTooBig, "the request body must have at most %d bytes after decompression; split the request", c.Route.MaxBody)
	case err != nil:
		return nil, dms.Errorf(dms.BadRequest, "the request body is not valid gzip data: %v", err)
	}
	c.Body = content
	account, more := g.o.Memory.Account(c.Project.ID), max(bodyCopies*size-c.Route.MaxBody, 0)
	account.Add(tenancy.MemoryRequests, more)
	return func() { account.Add(tenancy.MemoryRequests, -more) }, nil
}
