package sample

import (
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
)

// Key names a queue, or a group of it.
type Key struct {
	Queue domain.QueueID `json:"Queue"`
	Group domain.GroupID `json:"Group"` // "" for the queue itself
}

func (k Key) Level() Level {
	if k.Group == "" {
		return Queue
	}
	return Group
}

// Row has the metrics of a queue or group, in the order of Metrics.
type Row struct {
	Key
	QueueName string // empty in a stored row
	GroupName string
	Values    []int64
}

// Value returns the metric at the index, and false if it is not known. Rows of an earlier version may have fewer metrics.
func (r Row) Value(place int) (int64, bool) {
	if place >= len(r.Values) || r.Values[place] == Missing {
		return 0, false
	}
	return r.Values[place], true
}

// Frame is a sample of one project.
type Frame struct {
	Project tenancy.ProjectID
	At      time.Time
	Rows    []Row
	// Partial are the queues whose groups are not all known. If a group of another queue is missing, it does not exist.
	Partial map[domain.QueueID]bool
	// Carried are the totals of existing queues and groups without a row, stored so that the next monitoring leader continues them.
	Carried []Row
}

// Gap returns the sample of a project whose metrics cannot be read. It only carries the totals.
func (t *Tracker) Gap(at time.Time, passed map[SeriesKey]Counts) Frame {
	return Frame{Project: t.project, At: at, Carried: t.carry(passed, func(Key) bool { return true })}
}

// carry adds the new counts to the queues and groups that have no metrics now, and returns their totals.
func (t *Tracker) carry(passed map[SeriesKey]Counts, inGap func(Key) bool) (rows []Row) {
	for p, c := range passed {
		key := Key{p.Queue, p.Group}
		// Requests are counted also if they name a queue or group that does not exist.
		exists := t.tracks[key] != nil || c.Bytes+c.Delivered+c.Settled > 0
		if p.Project == t.project && exists && inGap(key) {
			k := t.track(key)
			k.totals = k.totals.plus(c)
			k.settledInGap += int64(c.Settled)
		}
	}
	for key, k := range t.tracks {
		if inGap(key) {
			v := k.values(key.Level())
			if k.stuckFor > 0 && k.settledInGap == 0 { // the next monitoring leader continues from that, too
				v[StuckFor] = k.stuckFor
			}
			rows = append(rows, Row{Key: key, Values: v})
		}
	}
	return rows
}
