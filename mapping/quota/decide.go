package quota

import "dms/tenancy"

// A decision is the next step for a write. After refresh, measure and reclaim, the caller decides again with a new snapshot.
type decision string

const (
	admit   decision = "admit"
	refresh decision = "refresh" // reload the project's quota and JetStream's report of its usage, which is cheap but lags
	measure decision = "measure" // ask the leaders of the streams
	reclaim decision = "reclaim" // make the coordinators delete consumed messages, and then measure
	wait    decision = "wait"    // other writes or deletions must end first
	reject  decision = "reject"
)

// projectUsage is what a node knows about a project's storage, in bytes, while it decides on one write.
type projectUsage struct {
	limit      int64
	nodes      int64
	reported   int64 // by JetStream, or by a later measurement
	unreported int64 // sent by this node, and possibly not in reported
	claimed    int64 // reserved for large requests on any node

	recent    bool // reported is new enough to admit a write
	refreshed bool // reported was reloaded for this write

	measured    int64 // by this node's last measurement
	measuredNow bool  // that measurement began after the write arrived
	reusable    bool  // that measurement is recent enough to reject a write that arrived later
	reclaimed   bool  // before that measurement, the coordinators were asked to delete consumed messages
	freeing     bool  // some of them may have had any
}

// A writeKind says how a write counts towards the estimate of the usage.
type writeKind int

const (
	// plainSend counts once for each node, because the others may admit as much at the same moment.
	plainSend writeKind = iota
	// claimedSend counts once, because its claim is visible to all nodes.
	claimedSend
	// reserveWrite may use the reserve, and so need not respect the claims below the quota.
	reserveWrite
	// seriesPart is covered by the reservation of its series, which is already part of the estimate.
	seriesPart
)

// projectWrite is a request for storage in a project.
type projectWrite struct {
	kind    writeKind
	bytes   int64
	eighths int64 // of the reserve, which the write may fill; see reserve.go
}

// reserveOf returns by how many bytes the account of a project may exceed its quota.
func reserveOf(limit int64) int64 {
	return tenancy.Limits{StoredBytes: limit}.Footprint() - tenancy.AuditBytes - limit
}

// ceiling returns the usage up to which a write may fill the project.
func (u projectUsage) ceiling(w projectWrite) int64 { return u.limit + reserveOf(u.limit)/8*w.eighths }

// estimate returns the project's usage after the write, if each other node has sent as much as this one.
func (u projectUsage) estimate(w projectWrite) int64 {
	before := u.reported + u.unreported*u.nodes
	switch w.kind {
	case plainSend:
		return before + u.claimed + w.bytes*u.nodes
	case claimedSend:
		return before + u.claimed + w.bytes
	case reserveWrite:
		return before + w.bytes
	default:
		return u.reported + w.bytes
	}
}

func decideProject(u projectUsage, w projectWrite) decision {
	ceiling := u.ceiling(w)
	known := u.recent || u.refreshed
	switch {
	case known && u.estimate(w) <= ceiling:
		return admit
	case !u.refreshed:
		return refresh
	case w.bytes > ceiling:
		return reject
	}
	measuredFull := u.measured+w.bytes > ceiling
	current := u.measuredNow || u.reusable
	conclusive := measuredFull && current && u.reclaimed
	switch {
	case conclusive && u.freeing:
		return wait
	case conclusive:
		return reject
	case u.measuredNow && !measuredFull: // only writes in progress take the room
		return wait
	case u.measuredNow, u.reported+w.bytes > ceiling:
		return reclaim
	}
	return measure
}

// queueUsage is what a node knows about a queue's size, in bytes, while it decides on one write.
type queueUsage struct {
	limit int64
	nodes int64

	size        Size // by this node's last measurement
	recent      bool // that measurement is new enough to admit a write
	measuredNow bool // it began after the write arrived

	unmeasured int64 // admitted by this node, and possibly not in size
	inFlight   int64 // the part of unmeasured whose writes have not ended
}

// fullLevel returns the size from which a queue rejects the writes that do not fit. Below it, any write up to the limit is admitted.
func fullLevel(limit int64) int64 { return limit - limit/10 }

// share returns how much a node may admit between two measurements. The shares of all nodes are a tenth of the limit.
func (u queueUsage) share() int64 { return u.limit / 10 / u.nodes }

// decideQueue keeps a queue below its limit plus a tenth plus one write for each node. A node admits only while its measurement is below the
// limit, and what that measurement lacks is at most one share or one write for each node.
func decideQueue(u queueUsage, bytes int64) decision {
	most, least := u.size.Most+u.unmeasured, u.size.Least+u.unmeasured
	fits := most+bytes <= u.limit
	notFull := most < u.limit && least < fullLevel(u.limit)
	hasRoom := fits || notFull
	inShare := u.unmeasured == 0 || u.unmeasured+bytes <= u.share()
	measuredFull := u.size.Least >= fullLevel(u.limit) && u.size.Most+bytes > u.limit
	switch {
	case !u.recent && !u.measuredNow:
		return measure
	case hasRoom && inShare:
		return admit
	case measuredFull && u.measuredNow:
		return reject
	case u.inFlight > 0 && u.inFlight == u.unmeasured && !measuredFull: // a measurement would lack the same writes
		return wait
	}
	return measure
}
