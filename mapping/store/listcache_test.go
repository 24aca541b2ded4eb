package store

import (
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
)

func TestAListedRecordIsUsedOnlyIfItIsProvenCurrent(t *testing.T) {
	const id, other domain.QueueID = "queue", "other"
	type notification struct {
		of       domain.QueueID
		sequence uint64
	}
	// The record has revision 5, and is read when the last sequence is 10.
	for name, test := range map[string]struct {
		duringRead, afterRead []notification
		sequence              uint64
		age                   time.Duration
		current               bool
	}{
		"no write":                        {sequence: 10, current: true},
		"writes of other records":         {afterRead: []notification{{other, 11}, {other, 12}}, sequence: 12, current: true},
		"a late notification of the read": {afterRead: []notification{{id, 5}}, sequence: 10, current: true},
		"a write of the record":           {afterRead: []notification{{id, 11}}, sequence: 11},
		"a write during the read":         {duringRead: []notification{{id, 11}}, sequence: 11},
		"a read from a replaced leader":   {duringRead: []notification{{id, 10}}, sequence: 10},
		"a notification in transit":       {afterRead: []notification{{other, 11}}, sequence: 12},
		"a lost first notification":       {afterRead: []notification{{other, 12}}, sequence: 12},
		"a lost later notification":       {afterRead: []notification{{other, 11}, {other, 13}}, sequence: 13},
		"a lower sequence":                {afterRead: []notification{{other, 11}}, sequence: 9},
		"an old read":                     {sequence: 10, age: maxListedAge},
	} {
		var c listCache
		notify := func(all []notification) {
			for _, n := range all {
				c.recordChanged(n.of, n.sequence)
				c.observe(n.sequence)
			}
		}
		now, ids := time.Now(), []domain.QueueID{id}
		all := catalog{queues: map[domain.QueueID]catalogEntry{id: {}}, sequence: 10}
		entry := c.lookup(all, ids, now)[0].entry
		notify(test.duringRead)
		c.setRecord(entry, storedRecord{Record: &schema.Record{}, revision: 5}, all, now)
		notify(test.afterRead)
		all.sequence = test.sequence
		if got := c.lookup(all, ids, now.Add(test.age))[0].record != nil; got != test.current {
			t.Errorf("%s: the record is used: %t, want %t", name, got, test.current)
		}
		if c.lookup(catalog{}, nil, now); c.size() != 0 {
			t.Errorf("%s: %d bytes remain after the queue is deleted", name, c.size())
		}
	}
}
