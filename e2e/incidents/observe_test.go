package incidents

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"dms/deploy/node/nodetest"
	"dms/facade/api"
)

// incident is one way in which a consumer group fails, and how DMS must report it.
type incident struct {
	name  string
	isSQS bool
	// cause sets the queue and its clients up. Without broken, it builds the healthy twin.
	cause func(q *queue, broken bool)
	takes time.Duration // until DMS can know, if that is more than a minute

	health, reason string
	metric         string  // a project's alarm on this metric fires
	above          float64 // the threshold of that alarm
	alerts         []string
	details        func(q *queue) // checks what else DMS says about the incident
}

// patience is long enough for a busy machine.
const patience = 2 * time.Minute

func await(t *testing.T, what string, condition func() (state string, ok bool)) {
	t.Helper()
	awaitAfter(t, 0, what, condition)
}

// awaitAfter waits for a condition that needs some time.
func awaitAfter(t *testing.T, needs time.Duration, what string, condition func() (state string, ok bool)) {
	t.Helper()
	nodetest.WaitWithin(t, needs+patience, what, func() (string, bool) {
		state, ok := condition()
		if !ok {
			time.Sleep(sampleEvery / 2)
		}
		return state, ok
	})
}

// run causes all incidents at once. The subtests mostly wait, so they do not use t.Parallel, which the number of cores limits.
func (s *site) run(t *testing.T, incidents []incident) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, i := range incidents {
		running.Go(func() { t.Run(i.name, func(t *testing.T) { s.observe(t, i) }) })
		time.Sleep(sampleEvery / 4) // spreads the creation of the queues
	}
}

// observe waits until every signal has named the incident. The twin must be quiet until then, and for at least two thresholds.
func (s *site) observe(t *testing.T, i incident) {
	broken := &queue{project: s.tenant(t), t: t, name: i.name, isSQS: i.isSQS}
	twin := &queue{project: s.tenant(t), t: t, name: "twin-of-" + i.name, isSQS: i.isSQS}
	i.cause(broken, true)
	i.cause(twin, false)
	await(t, "the twin to be healthy", func() (string, bool) {
		h, alerts := twin.health(), twin.alerts()
		return fmt.Sprint(jsonOf(h), alerts), h.Health == "healthy" && len(alerts) == 0
	})
	brokenAlarms, twinAlarms := broken.createAlarms(i), twin.createAlarms(i)

	missing := map[string]bool{"health " + i.health + "/" + i.reason: true}
	for name := range brokenAlarms {
		missing[name] = true
	}
	if s.alerts != nil {
		for _, name := range i.alerts {
			missing[name] = true
		}
	}
	began := time.Now()
	awaitAfter(t, i.takes, "the signals", func() (string, bool) {
		if h, alerts := twin.health(), twin.alerts(); h.NeedsAttention || len(alerts) > 0 {
			t.Fatalf("the twin has the alerts %v and the health %s", alerts, jsonOf(h))
		}
		h := broken.health()
		for _, seen := range slices.Concat(broken.firing(brokenAlarms), broken.alerts(), []string{"health " + h.Health + "/" + h.HealthReason}) {
			delete(missing, seen)
		}
		return fmt.Sprintf("%v are missing; the health is %s", slices.Sorted(maps.Keys(missing)), jsonOf(h)), len(missing) == 0 && time.Since(began) > 2*threshold
	})
	for name, path := range twinAlarms {
		var events api.AlarmHistory
		if check(t, twin.Call(t.Context(), "GET", path+"/history", nil, &events)); len(events.History) > 0 {
			t.Errorf("the twin's %s has the history %s", name, jsonOf(events))
		}
	}
	if i.details != nil {
		i.details(broken)
	}
}

// createAlarms watches needs_attention and the incident's own metric. It returns the alarms' paths by their descriptions.
func (q *queue) createAlarms(i incident) map[string]string {
	paths := make(map[string]string)
	for metric, above := range map[string]float64{"needs_attention": 0, i.metric: i.above} {
		var made api.Alarm
		check(q.t, q.Call(q.t.Context(), "POST", "/alarms", api.NewAlarm{Name: q.name + " " + metric, Metric: metric, Comparison: ">", Threshold: &above, QueueID: q.id}, &made))
		paths["alarm on "+metric] = "/alarms/" + string(made.ID)
	}
	return paths
}

// firing returns the alarms that fire and name the group.
func (q *queue) firing(alarms map[string]string) (names []string) {
	for name, path := range alarms {
		var a api.Alarm
		if err := q.Call(q.t.Context(), "GET", path, nil, &a); err == nil && a.Status == "firing" && string(a.Targets[0].GroupID) == q.group {
			names = append(names, name)
		}
	}
	return names
}

func (q *queue) alerts() []string {
	if q.site.alerts == nil {
		return nil
	}
	return q.site.alerts(q.t, fmt.Sprintf("queue_id=%q", q.id))
}
