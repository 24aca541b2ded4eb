package rest

import (
	"testing"

	"dms/facade/api"
	"dms/monitor/overview"
	"dms/tenancy"
)

// A project that was restored after the latest sample must not seem healthy and empty.
func TestAProjectWithoutASampleHasNoHealth(t *testing.T) {
	state := serviceState{sampled: map[tenancy.ProjectID]overview.Project{"sampled": {ID: "sampled", Backlog: 3}}}
	sampled, restored := api.Project{ID: "sampled"}, api.Project{ID: "restored"}
	state.describe(&sampled)
	state.describe(&restored)
	if h := sampled.Health; h == nil || h.Health != "healthy" || h.Backlog != 3 {
		t.Errorf("the sampled project has the health %+v, want healthy with a backlog of 3", h)
	}
	if restored.Health != nil {
		t.Errorf("the restored project has the health %+v, want none", restored.Health)
	}
}
