package rollout

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

// The soak tier runs the whole rollout against Kubernetes; see e2e/release.
func TestSurveySelectsThePodToReplace(t *testing.T) {
	now := time.Now()
	var set statefulSet
	set.Spec.MinReadySeconds, set.Status.UpdateRevision = 20, "new"
	for states, want := range map[string]string{
		"old old old":                   "2",
		"old old new":                   "1",
		"new new new":                   "",
		"old-down old old":              "0",
		"old old-down old":              "1",
		"old-down-just old old":         "0",
		"old-pending old old":           "0",
		"new-down old old":              "",
		"new-just old old":              "",
		"old-just old old":              "",
		"missing old old":               "",
		"old-terminating old old":       "",
		"old-down old new":              "0",
		"old old old old new-down":      "",
		"old-down old-down new new new": "1",
		// One of the pods that are not ready forms the quorum with the ready one.
		"old-down old new-down":             "",
		"old-down old old-down-crashed":     "2",
		"old-down-terminating old-down old": "",
		// There is no quorum.
		"old-down old-down old-down":      "2",
		"old-down old-down new-down":      "1",
		"old-down old-down new-pending":   "1",
		"old-down old-down-just new-down": "",
	} {
		var pods []pod
		for i, state := range strings.Fields(states) {
			p := pod{Metadata: metadata{Name: strconv.Itoa(i)}}
			has := func(word string) bool { return strings.Contains(state, word) }
			if !has("missing") {
				p.Metadata.ResourceVersion, p.Metadata.Labels = "1", map[string]string{revisionLabel: state[:3]}
			}
			ready := condition{"Ready", "True", now.Add(-time.Minute)}
			if has("down") {
				ready.Status = "False"
			}
			if has("just") {
				ready.LastTransitionTime = now
			}
			if has("terminating") {
				p.Metadata.DeletionTimestamp = &now
			}
			if !has("missing") && !has("pending") {
				p.Status.Conditions = []condition{ready}
			}
			if p.Status.Conditions != nil && !has("crashed") {
				p.Status.ContainerStatuses = []containerStatus{{Name: "dms"}}
				p.Status.ContainerStatuses[0].State.Running = &struct{}{}
			}
			pods = append(pods, p)
		}
		got := ""
		if p := survey(set, pods, now).replace; p != nil {
			got = p.Metadata.Name
		}
		if got != want {
			t.Errorf("%s: replaces pod %q, want %q", states, got, want)
		}
	}
}
