package backup

import "testing"

type listedProjects struct {
	Service
	projects []Project
}

func (l listedProjects) BackedUpProjects() []Project { return l.projects }

// An earlier client would label the backup with a format that versions without targets restore.
func TestEarlierClientCannotBackUpTargets(t *testing.T) {
	h := &server{service: listedProjects{projects: []Project{{ID: "plain"}, {ID: "routed", PubSub: true}}}}
	if _, err := h.projectFor(t.Context(), "plain", 0); err != nil {
		t.Error(err)
	}
	if _, err := h.projectFor(t.Context(), "routed", 0); err == nil {
		t.Error("the project was served")
	}
}

func TestDeliveryPoliciesNeedBackupFormat5(t *testing.T) {
	paced := Project{ID: "paced", PubSub: true, Delivery: true}
	h := &server{service: listedProjects{projects: []Project{paced}}}
	if _, err := h.projectFor(t.Context(), "paced", formatPubSub); err == nil {
		t.Error("the project was served to an earlier client")
	}
	x := Index{Projects: []*Project{&paced, {ID: "routed", PubSub: true}}, Missing: []MissingProject{{}}}
	data, _ := x.encode(nil)
	if read, err := parseIndex(data, nil); err != nil || read.Format != 5 {
		t.Errorf("the index is %+v, %v; want format 5", read, err)
	}
}

func TestEarlierClientCannotBackUpAuthorizationValues(t *testing.T) {
	h := &server{service: listedProjects{projects: []Project{{ID: "p", PubSub: true, Delivery: true, TargetAuthorization: true}}}}
	if _, err := h.projectFor(t.Context(), "p", formatDelivery); err == nil {
		t.Error("the project was served")
	}
}
