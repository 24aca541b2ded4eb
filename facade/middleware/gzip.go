package middleware

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// checkEncoding rejects a Content-Encoding that the route does not accept.
func (c *Call) checkEncoding() error {
	encoding := strings.ToLower(strings.Join(c.Request.Header.Values("Content-Encoding"), ","))
	switch {
	case encoding == "" || encoding == "identity":
	case c.Route.WorkMemory == nil:
		return &errcode.Error{Code: errcode.BadEncoding}
	case encoding == "gzip" || encoding == "x-gzip":
		c.gzipped = true
	default:
		return errcode.Errorf(errcode.BadEncoding, "Content-Encoding must be gzip or identity")
	}
	return nil
}

// admitContent reserves the route's WorkMemory until the caller calls release, and replaces a gzipped body with its content. This
// memory is not from the pool that holds the body, so requests cannot block each other while they wait for it.
func (g *Gate) admitContent(c *Call) (release func(), err error) {
	switch {
	case c.Route.WorkMemory == nil || len(c.Body) == 0:
		return func() {}, nil
	case !c.gzipped:
		return g.ReserveMemory(c, tenancy.MemoryParsing, c.Route.WorkMemory(int64(len(c.Body))))
	}
	size, err := c.decompress(io.Discard) // the size in the gzip trailer covers only one member, and may be false
	if err != nil {
		return nil, err
	}
	if release, err = g.ReserveMemory(c, tenancy.MemoryParsing, size+c.Route.WorkMemory(size)); err != nil {
		return nil, err
	}
	content := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	if _, err := c.decompress(content); err != nil {
		release()
		return nil, err
	}
	c.Body = content.Bytes()
	return release, nil
}

// decompress writes the content of a gzipped body, to which the route's body limit and the project's traffic limit apply.
func (c *Call) decompress(to io.Writer) (size int64, err error) {
	reader, err := gzip.NewReader(bytes.NewReader(c.Body))
	if err == nil {
		size, err = io.Copy(to, io.LimitReader(reader, c.Route.MaxBody+1))
	}
	c.Info.received = max(c.Info.received, size)
	switch {
	case size > c.Route.MaxBody:
		return 0, errcode.Errorf(errcode.MessageTooBig, "the request body must have at most %d bytes after decompression; split the request", c.Route.MaxBody)
	case err != nil:
		return 0, errcode.Errorf(errcode.BadRequest, "the request body is not valid gzip data: %v", err)
	}
	return size, nil
}
