package middleware

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"dms/facade/apierror"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// ErrIncompleteBody is the cause of the error for an upload that timed out or was interrupted.
var ErrIncompleteBody = errors.New("incomplete request body")

// A body is read in chunks, so that its memory grows with the bytes received.
const (
	firstChunk = 8 << 10
	maxChunk   = 32 << 10
)

// ReadBody reads the whole body, once. It counts as a pending upload until the call is admitted.
func (g *Gate) ReadBody(c *Call) error {
	if c.bodyRead {
		return nil
	}
	if c.Route.Public {
		c.shortenReadTimeout()
	}
	c.bodyRead = true
	switch size := c.Request.ContentLength; {
	case size == 0:
		c.Body = []byte{}
		return nil
	case size > c.Route.MaxBody:
		c.Writer.Header().Set("Connection", "close") // the rest of the body is not read
		return c.tooLarge(size)
	}
	c.upload = c.newUpload()
	chunks, err := g.readChunks(c)
	if !g.limiters.uploads.finishReading(c.upload) {
		c.Info.interrupted, c.Info.bodyEnded = true, c.upload.stalled
		if c.Request.ProtoMajor == 1 {
			c.Writer.Header().Set("Connection", "close")
		}
		return uploadClosed()
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return c.tooLarge(0)
	}
	if err != nil {
		return &errcode.Error{Code: errcode.BadRequest, Message: "failed to read the complete request body", Err: fmt.Errorf("%w: %w", ErrIncompleteBody, err)}
	}
	if c.Body = chunks[0]; len(chunks) > 1 {
		c.Body = bytes.Join(chunks, nil)
	}
	return nil
}

// newUpload describes the call's body. Closing the upload cancels the call's context.
func (c *Call) newUpload() *upload {
	const perRequest, perHeader = 24 << 10, 128 // estimates for the stack and buffers, and for a map entry
	r, control := c.Request, http.NewResponseController(c.Writer)
	u := &upload{declared: r.ContentLength, overhead: perRequest + int64(len(r.RequestURI)), cancel: c.cancel}
	u.stopReading = func() { _ = control.SetReadDeadline(time.Unix(1, 0)) } // if this fails, the next chunk ends the upload
	for name, values := range r.Header {
		for _, value := range values {
			u.overhead += int64(perHeader + len(name) + len(value))
		}
	}
	if !c.Info.authenticated || c.Route.Class == Admin {
		u.source = c.Info.source
	}
	return u
}

func (g *Gate) readChunks(c *Call) (chunks [][]byte, err error) {
	src, declared := http.MaxBytesReader(c.Writer, c.Request.Body, c.Route.MaxBody), c.Request.ContentLength
	for err == nil && c.Info.received != declared {
		size := min(max(c.Info.received, firstChunk), maxChunk)
		if declared > 0 {
			size = min(size, declared-c.Info.received)
		}
		if !g.limiters.uploads.grow(c.Context(), c.upload, size) {
			return nil, uploadClosed()
		}
		chunk, filled := make([]byte, size), 0
		for n := 0; err == nil && filled < len(chunk); filled += n { // io.ReadFull reports the end like a truncated body
			n, err = src.Read(chunk[filled:])
		}
		chunks = append(chunks, chunk[:filled])
		c.Info.received += int64(filled)
	}
	if err == io.EOF && c.Info.received >= declared {
		err = nil
	}
	return chunks, err
}

// endUpload stops counting the call's body as pending. It returns an error if the upload was closed.
func (g *Gate) endUpload(c *Call) error {
	u := c.upload
	if c.upload = nil; u != nil && !g.limiters.uploads.end(u) {
		return uploadClosed()
	}
	return nil
}

func uploadClosed() error {
	return errcode.Errorf(errcode.TooManyRequests,
		"the memory for pending uploads of this node or address (limits.uploads_per_source) is full, and this upload was the slowest; retry the request")
}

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
		return errcode.Errorf(errcode.MessageTooBig, "the request body must have at most %d bytes; split the request", c.Route.MaxBody)
	}
	if c.Route.Class == Sends {
		return apierror.SendTooLarge(size)
	}
	code := errcode.BadManageBody
	if c.Route.Messages {
		code = errcode.BadRequest
	}
	return errcode.Errorf(code, "the request body must have at most %d bytes", c.Route.MaxBody)
}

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
