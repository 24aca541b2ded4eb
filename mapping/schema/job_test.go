package schema

import (
	"testing"

	"dms/mapping/domain"
)

func TestARedriveKeepsTheFormThatOlderNodesRead(t *testing.T) {
	holder := new(domain.Holder)
	for _, c := range []struct {
		request        domain.Redrive
		kind           JobKind
		group, backlog domain.GroupID
		stored         domain.Target
	}{
		{domain.Redrive{Target: domain.ToGroup}, GroupRedrive, "g", "", domain.ToGroup},
		{domain.Redrive{Target: domain.ToGroup, Holder: holder}, HolderRedrive, "", "g", domain.ToSources},
		{domain.Redrive{Target: domain.ToOther, Holder: holder}, HolderRedrive, "", "g", domain.ToOther},
	} {
		var j Job
		j.SetRedrive("g", c.request)
		if j.Group != c.group || j.Backlog != c.backlog || j.Request.Target != c.stored || j.Request.Queued != (c.kind == HolderRedrive) {
			t.Errorf("%+v is stored as %+v", c.request, j)
		}
		if j.Kind() != c.kind || j.SourceGroup() != "g" || j.Requested().Target != c.request.Target {
			t.Errorf("%+v is read as kind %d, group %q and %+v", c.request, j.Kind(), j.SourceGroup(), j.Requested())
		}
	}
}
