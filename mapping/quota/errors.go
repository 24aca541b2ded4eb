package quota

import (
	"errors"

	"dms/tenancy/base/errcode"
)

// ErrQueueFull is the cause of a rejection by a queue's own limit.
var ErrQueueFull = errors.New("the queue is full")

// errDisksFull is transient, because the nodes' reports of their disks are cached and other projects can free space.
var errDisksFull = errcode.Errorf(errcode.Unavailable, "the service's storage is full (an operator can raise disk.limit); nothing was stored, retry later")

// NoSpace reports whether a write failed for lack of space, permanently or not.
func NoSpace(err error) bool {
	own, ok := errors.AsType[*errcode.Error](err)
	exceeded := ok && own.Code == errcode.QuotaExceeded
	return exceeded || errors.Is(err, errcode.ErrNoSpaceYet) || errors.Is(err, errDisksFull)
}
