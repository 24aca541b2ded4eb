package rollout

import (
	"strings"
	"time"
)

const revisionLabel = "controller-revision-hash"

// state is the progress of a rollout.
type state struct {
	stale                 bool // the StatefulSet's status does not describe its latest change yet
	replace               *pod // nil if no pod may be removed now
	outdated, unavailable []string
}

func (s state) complete() bool {
	return !s.stale && len(s.outdated) == 0 && len(s.unavailable) == 0
}

func (s state) String() string {
	switch {
	case s.stale:
		return "waiting for the StatefulSet controller"
	case s.replace != nil:
		return "waiting for the updater to replace pod " + s.replace.Metadata.Name
	case len(s.unavailable) > 0:
		return "waiting for pod " + strings.Join(s.unavailable, ", ") + " to become available"
	}
	return "all pods are up to date"
}

// survey selects the next pod to replace. A ready pod is replaced only while all others are available. A pod that is not ready goes
// first, because the upgrade may repair it. Such a pod can still be part of the quorum, for example while it catches up. So it is
// replaced only if its container does not run, the available pods are a majority, or no pod has been ready for minReadySeconds.
func survey(set statefulSet, pods []pod, now time.Time) (s state) {
	if set.Status.ObservedGeneration < set.Metadata.Generation {
		return state{stale: true}
	}
	var lastReady, lastUnready, stopped *pod
	noQuorum := true
	for i := range pods {
		p := &pods[i]
		ready, since := p.readiness()
		settled := now.Sub(since) >= time.Duration(set.Spec.MinReadySeconds)*time.Second
		present := p.Metadata.ResourceVersion != "" && p.Metadata.DeletionTimestamp == nil
		if !present || !ready || !settled {
			s.unavailable = append(s.unavailable, p.Metadata.Name)
		}
		if ready || !settled && p.running() {
			noQuorum = false
		}
		if !present || p.Metadata.Labels[revisionLabel] == set.Status.UpdateRevision {
			continue
		}
		s.outdated = append(s.outdated, p.Metadata.Name)
		switch {
		case ready:
			lastReady = p
		case p.running():
			lastUnready = p
		default:
			stopped = p
		}
	}
	majorityAvailable := 2*len(s.unavailable) < len(pods)
	switch {
	case stopped != nil:
		s.replace = stopped
	case len(s.unavailable) == 0:
		s.replace = lastReady
	case majorityAvailable, noQuorum:
		s.replace = lastUnready
	}
	return s
}
