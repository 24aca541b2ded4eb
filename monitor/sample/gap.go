package sample

import "time"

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
