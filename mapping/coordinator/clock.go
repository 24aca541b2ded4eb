package coordinator

import (
	"dms/tenancy/base/errcode"
)

var errClockWrong = errcode.Errorf(errcode.Unavailable, "this node's clock differs from the other nodes; retry the request")

// SetClockWrong keeps this node from coordinating queues while its clock is wrong, and hands over those that it has.
// A coordinator journals the times at which leases and retry delays end, and its successors obey them.
func (n *Node) SetClockWrong(wrong bool) {
	if n.clockWrong.Store(wrong); !wrong {
		return
	}
	for _, h := range n.AllCoordinators() {
		h.handOverNow()
	}
}
