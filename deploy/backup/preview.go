package backup

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"dms/tenancy"
)

// Preview describes what a restore into a cluster would do. Each text is one line for the operator.
type Preview struct {
	// Rejection is the reason why the cluster would reject the restore, or "".
	Rejection string
	// Problems names each access key, alarm and HTTP target that would not work, and then the remedies.
	Problems []string
	// Notices lists other differences from the backup, such as a lower quota.
	Notices []string
	// Calls lists the hosts that the project would call, each with its callers.
	Calls []string
	// Held means that the calls would wait until an operator activates the project.
	Held bool
}

const namedCallers = 10

// Preview asks the cluster what RestoreProject or, for a single queue, RestoreQueue would do. It changes nothing.
func (c *Client) Preview(ctx context.Context, v *Verified, id tenancy.ProjectID, later []*Verified) (p Preview, err error) {
	r := c.newRestoring(v, id)
	all := v.dependents()
	if r.isCopy {
		all = slices.DeleteFunc(all, func(d dependent) bool { return d.Setting != nil })
	}
	var req PreviewRequest
	if v.only == nil {
		req.Restore = new(r.request(later))
	}
	for _, d := range all {
		req.Dependencies = append(req.Dependencies, d.Dependency)
	}
	var got PreviewResponse
	switch err := c.ask(ctx, http.MethodPost, "/"+string(id)+"/preview", req, &got); {
	case err != nil:
		return p, fmt.Errorf("project %s: %w", id, err)
	case len(got.Verdicts) != len(all):
		return p, fmt.Errorf("project %s: the node checked %d of %d keys, alarms and targets", id, len(got.Verdicts), len(all))
	case req.Restore != nil && got.Rejection == "":
		p.Notices = r.differences(got.Plan)
		v.announced = p.Notices
	}
	p.Rejection, p.Held = got.Rejection, got.Plan.Held || v.project.Held || c.Hold

	callers, remedies := make(map[string][]string), make(map[string]bool)
	for i, d := range all {
		verdict := got.Verdicts[i]
		if d.Setting != nil && got.Plan.KeepsSettings {
			continue
		}
		if verdict.Undecryptable {
			cause, remedy := r.explainSecret(d, got.SealingKeys)
			p.Problems, remedies[remedy] = append(p.Problems, d.name+" "+d.consequence()+": "+cause), true
		}
		if verdict.Problem != "" {
			p.Problems = append(p.Problems, d.name+" will not work: "+verdict.Problem)
		}
		// An alarm with one rejected URL still calls the others. A copy's targets are paused.
		if silent := verdict.Undecryptable || verdict.Problem != "" && len(d.urls) == 1; !silent && !r.isCopy && v.only == nil {
			for _, url := range d.urls {
				callers[originOf(url)] = append(callers[originOf(url)], d.name)
			}
		}
	}
	p.Problems = slices.Concat(p.Problems, slices.Sorted(maps.Keys(remedies)), got.Problems)
	if v.project.Moved && !r.isCopy && v.only == nil {
		p.Problems = append(p.Problems, "this copy was left by a move, and another cluster may serve the project; "+
			"if so, do not activate it, or both will call its endpoints")
	}
	p.Calls = describeCalls(callers)
	return p, nil
}

func (d dependent) consequence() string {
	if d.Setting != nil {
		return "will not be restored"
	}
	return "will send nothing"
}

// explainSecret returns why a cluster with the given sealing keys cannot decrypt a secret, and what to do about it.
func (r *restoring) explainSecret(d dependent, available []int) (cause, remedy string) {
	const setAgain = `set the secrets of HTTP targets again with "dms group update --secret-file" and --authorization-file`
	if r.isCopy {
		return "its secret belongs to the original project", "after the restore, " + setAgain
	}
	const otherwise = "; otherwise recreate the access keys and alarms after the restore, and " + setAgain
	for _, id := range d.sealing {
		if !slices.Contains(available, id) {
			return fmt.Sprintf("its secret needs sealing key %d, which this cluster lacks", id),
				fmt.Sprintf("to keep these secrets, first append the line of key %d to sealing.keys on all nodes, and restart them", id) + otherwise
		}
	}
	return "this cluster's sealing keys cannot decrypt its secret", "to keep these secrets, restore into a cluster with the original keys directory" + otherwise
}

func describeCalls(callers map[string][]string) (lines []string) {
	for _, origin := range slices.Sorted(maps.Keys(callers)) {
		names := slices.Compact(callers[origin])
		if more := len(names) - namedCallers; more > 0 {
			names = append(names[:namedCallers], fmt.Sprintf("and %d more", more))
		}
		lines = append(lines, origin+" for "+strings.Join(names, ", "))
	}
	return lines
}
