package registry

import (
	"fmt"
	"math"

	"dms/tenancy"
)

// Committed returns the sum of the footprints of all projects.
func (r *Registry) Committed() int64 { return r.used() }

// maxCommitted limits that sum.
func (r *Registry) maxCommitted() int64 {
	factor := int64(max(r.opts.Overcommit, 1))
	return min(r.opts.TotalBytes, math.MaxInt64/factor) * factor
}

// checkRoom rejects a new or raised storage quota that does not fit. Other changes always pass, so that operators can lower
// quotas after the limits have shrunk.
func (r *Registry) checkRoom(e entry) error {
	wanted := e.rec.Limits.known()
	switch {
	case e.rec.Applied != nil && wanted.StoredBytes <= e.rec.Applied.StoredBytes:
		return nil
	case wanted.StoredBytes > r.opts.TotalBytes || wanted.Footprint() > r.opts.TotalBytes: // the first guards against overflow
		return &tenancy.NoRoomError{Detail: fmt.Sprintf(
			"a quota of %d MiB and its reserves exceed the %d MiB available to projects; lower it (--stored, tenants.limits.stored) or raise disk.limit",
			wanted.StoredBytes>>20, r.opts.TotalBytes>>20)}
	case r.used() > r.maxCommitted():
		return &tenancy.NoRoomError{Detail: fmt.Sprintf(
			"all quotas and their reserves would total %d MiB and the maximum is %d MiB; lower quotas (--stored, tenants.limits.stored), or raise tenants.overcommit or disk.limit",
			r.used()>>20, r.maxCommitted()>>20)}
	}
	return nil
}
