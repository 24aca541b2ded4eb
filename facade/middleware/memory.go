package middleware

import (
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// bodyCopies is how many times the content of a request or response is in memory at once: as received, decoded and encoded.
const bodyCopies = 3

// ScanMemory is reserved by a peek or search before it starts, because it reads 2 MiB at a time however little it returns.
const ScanMemory = bodyCopies * (2 << 20)

// ReserveMemory charges memory to the call's project until the caller calls release. A project at its budget gets a retryable 429.
func (g *Gate) ReserveMemory(c *Call, use tenancy.MemoryUse, bytes int64) (release func(), err error) {
	release, err = g.config.Memory.Account(c.Project.ID).Reserve(c.Context(), use, bytes)
	if err != nil {
		c.retryAfter(time.Second)
		return nil, &errcode.Error{Code: errcode.TooManyRequests, Message: "the project's concurrent requests have reached its memory budget; retry later", Err: err}
	}
	return release, nil
}

// awaitMemory leaves the body of a large send unread while its project has no memory for it.
func (g *Gate) awaitMemory(c *Call) error {
	size := c.Request.ContentLength
	if c.bodyRead || c.Route.Class != Sends || size <= ManageBody || size > c.Route.MaxBody {
		return nil
	}
	release, err := g.ReserveMemory(c, tenancy.MemoryRequests, c.bodyMemory(size))
	if err == nil {
		release()
	}
	return err
}

// largeAck is more than an acknowledgement request needs. The AWS endpoint accepts far larger bodies for every action.
const largeAck = 256 << 10

// admitMemory waits briefly until there is memory for an authorized call, and charges its body until the caller calls release.
// Ordinary acknowledgements and small management requests never wait, because they may free memory.
func (g *Gate) admitMemory(c *Call) (release func(), err error) {
	size := int64(len(c.Body))
	switch rt := c.Route; {
	case c.Project.ID == "":
	case rt.Class == Polls && size > NoBody:
		return g.ReserveMemory(c, tenancy.MemoryResponses, c.bodyMemory(size))
	case rt.Class == Polls:
		return g.ReserveMemory(c, tenancy.MemoryResponses, 0) // waits while the project's clients are slow to read
	case rt.Needs == tenancy.Inspect:
		return g.ReserveMemory(c, tenancy.MemoryResponses, ScanMemory)
	case rt.Class == Sends, rt.Class == Admin && size > ManageBody, rt.Class == Acks && size > largeAck:
		return g.ReserveMemory(c, tenancy.MemoryRequests, c.bodyMemory(size))
	}
	return func() {}, nil
}

// bodyMemory estimates the memory that a request body of the given size takes until the call ends.
func (c *Call) bodyMemory(size int64) int64 {
	if c.Route.WorkMemory != nil {
		return size // admitContent reserves the rest
	}
	return bodyCopies * size
}

// admitSend delays a send while a project or all projects are throttled, and returns an error if that lasts.
func (g *Gate) admitSend(c *Call, project tenancy.ProjectID) error {
	if err := g.config.Memory.Account(project).AdmitSend(c.Context()); err != nil {
		c.retryAfter(time.Second)
		return &errcode.Error{
			Code: errcode.TooManyRequests, Err: err,
			Message: "the project's sends are throttled because it holds the most memory of a node that is short of it; retry later, and send in larger batches",
		}
	}
	if g.config.AdmitSend == nil {
		return nil
	}
	if err := g.config.AdmitSend(c.Context()); err != nil {
		return &errcode.Error{Code: errcode.Unavailable, Message: "the service is short of memory; retry later, and send in larger batches", Err: err}
	}
	return nil
}

// smallResponse fits into the buffers of a connection, so writing it does not wait for the client.
const smallResponse = 16 << 10

// chargeResponse charges a response to the caller's project until the caller calls release.
func (w *recorder) chargeResponse(bytes int) (release func()) {
	if bytes <= smallResponse || w.memory == nil || !w.info.member {
		return func() {}
	}
	account, held := w.memory.Account(w.info.project), bodyCopies*int64(bytes)
	account.Add(tenancy.MemoryResponses, held)
	return func() { account.Add(tenancy.MemoryResponses, -held) }
}
