package alarm

import (
	"slices"

	"dms/monitor/sample"
)

// Missing names which part of an alarm's scope does not exist. It is empty if the alarm has something to watch.
type Missing string

const (
	MissingQueue Missing = "queue"
	MissingGroup Missing = "group"
)

// Follow returns the rule bound to the queue and group that it means in a sample: those with its IDs, or else those with its names.
// Following a name is within the rights of the caller that set the alarm, because that needs "manage" on the whole project.
//
// known is false if the sample cannot tell whether anything is missing.
func (r Rule) Follow(f sample.Frame) (_ Rule, _ Missing, known bool) {
	if r.Queue == "" {
		return r, "", true
	}
	if !f.At.After(r.Changed) { // the sample may be older than the queue
		return r, "", false
	}
	queue, ok := findRow(f, sample.Key{Queue: r.Queue}, func(row sample.Row) bool {
		return row.Group == "" && r.QueueName != "" && row.QueueName == r.QueueName
	})
	if !ok {
		return r, MissingQueue, !f.Partial[r.Queue]
	}
	r.Queue, r.QueueName = queue.Queue, queue.QueueName
	if r.Group == "" {
		return r, "", true
	}
	group, ok := findRow(f, sample.Key{Queue: r.Queue, Group: r.Group}, func(row sample.Row) bool {
		return row.Queue == r.Queue && r.GroupName != "" && row.GroupName == r.GroupName
	})
	if !ok {
		return r, MissingGroup, !f.Partial[r.Queue]
	}
	r.Group, r.GroupName = group.Group, group.GroupName
	return r, "", true
}

// findRow returns the row with the key, or else the first one that is named.
func findRow(f sample.Frame, key sample.Key, named func(sample.Row) bool) (sample.Row, bool) {
	i := slices.IndexFunc(f.Rows, func(row sample.Row) bool { return row.Key == key })
	if i < 0 {
		i = slices.IndexFunc(f.Rows, named)
	}
	if i < 0 {
		return sample.Row{}, false
	}
	return f.Rows[i], true
}
