package gate

import (
	"time"

	"dms/mapping/dms"
	"dms/tenancy"
)

// bodyCopies is how many times the content of a request or response is in memory at once: as received, decoded and encoded.
const bodyCopies = 3

// ScanMemory is reserved by a peek or search before it starts, because it reads 2 MiB at a time however little it returns.
const ScanMemory = bodyCopies * (2 << 20)

// ReserveMemory charges memory to the call's project until the caller calls release. A project at its budget gets a retryable 429.
func (g *Gate) ReserveMemory(c *Call, use tenancy.MemoryUse, bytes int64) (release func(), err error) {
	release, err = g.o.Memory.Account(c.Project.ID).Reserve(c.Context(), use, bytes)
	if err != nil {
		c.retryAfter(time.Second)
		return nil, &dms.Error{Code: dms.TooManyRequests, Message: "the project's concurrent requests have reached its memory budget; retry later", Err: err}
	}
	return release, nil
}

// admitMemory waits briefly until there is memory for an authorized call, and charges its body until the caller calls release.
// Acknowledgements and small management requests never wait, because they may free memory.
func (g *Gate) admitMemory(c *Call) (release func(), err error) {
	size := c.bodyMemory()
	switch rt := c.Route; {
	case c.Project.ID == "":
	case rt.Class == Polls:
		return g.ReserveMemory(c, tenancy.MemoryResponses, 0) // waits while the project's clients are slow to read
	case rt.Needs == tenancy.Inspect:
		return g.ReserveMemory(c, tenancy.MemoryResponses, ScanMemory)
	case rt.Class == Sends:
		if c.bodyRead && rt.WorkMemory != nil { // a large signed body is in memory while it waits
			done, err := g.admitUpload(c, size)
			if err != nil {
				return nil, err
			}
			defer done()
		}
		if release, err = g.ReserveMemory(c, tenancy.MemoryRequests, size); err != nil {
			return nil, err
		}
		if err := g.admitSend(c); err != nil {
			release()
			return nil, err
		}
		return release, nil
	case rt.Class == Admin && size > bodyCopies*ManageBody:
		return g.ReserveMemory(c, tenancy.MemoryRequests, size)
	}
	return func() {}, nil
}

// bodyMemory estimates the memory that the request body takes until the call ends.
func (c *Call) bodyMemory() int64 {
	copies := int64(bodyCopies)
	if c.Route.WorkMemory != nil {
		copies = 1 // admitContent reserves the rest
	}
	switch size := c.Request.ContentLength; {
	case c.bodyRead:
		return copies * int64(len(c.Body))
	case size < 0: // most are far below the limit
		return c.Route.MaxBody
	case size > c.Route.MaxBody: // it is rejected unread
		return 0
	default:
		return copies * size
	}
}

// admitSend delays a send while its project or all projects are throttled, and returns an error if that lasts.
func (g *Gate) admitSend(c *Call) error {
	if err := g.o.Memory.Account(c.Project.ID).AdmitSend(c.Context()); err != nil {
		c.retryAfter(time.Second)
		return &dms.Error{
			Code: dms.TooManyRequests, Err: err,
			Message: "the project's sends are throttled because it holds the most memory of a node that is short of it; retry later, and send in larger batches",
		}
	}
	if g.o.AdmitSend == nil {
		return nil
	}
	if err := g.o.AdmitSend(c.Context()); err != nil {
		return &dms.Error{Code: dms.Unavailable, Message: "the service is short of memory; retry later, and send in larger batches", Err: err}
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
