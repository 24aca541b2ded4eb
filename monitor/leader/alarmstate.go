package leader

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dms/monitor/alarm"
	"dms/tenancy/storage/jsclient"
)

// An alarm's state and its history are separate writes, and a sample's time can end between them. The watcher therefore keeps each
// history entry until it is stored. Only a change of the monitoring leader in that time loses one.

const (
	// maxUnconfirmed limits the failed writes of one alarm's state that the watcher remembers.
	maxUnconfirmed = 4
	// maxUnwritten limits the entries that wait for one alarm. Older ones are dropped, because users can read only this many.
	maxUnwritten = maxHistory
)

// stateWrite is an alarm's state as JSON, with the changes that have led to it.
type stateWrite struct {
	state   string
	changes []alarm.Change
}

type historyEntry struct {
	id    string
	event alarm.Event
}

// save stores an alarm's state if it has changed, and then adds the changes to its history. If another node has stored a state
// meanwhile, this evaluation is dropped.
func (r *watcher) save(ctx context.Context, a *watchedAlarm, next alarm.State, changes []alarm.Change) error {
	write := stateWrite{string(jsclient.JSON(next)), changes}
	if write.state == string(jsclient.JSON(a.state)) {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	revision, err := r.w.o.Records.Put(ctx, stateKey(a.project, a.rule.ID), []byte(write.state), a.revision)
	if err == nil {
		a.state, a.revision = next, revision
		a.confirm(write)
		return nil
	}
	// The state may have been stored despite the error, so it is read again.
	a.unconfirmed = keepLast(append(a.unconfirmed, write), maxUnconfirmed)
	if unread := r.readState(ctx, a, a.rule.ID); unread != nil {
		return errors.Join(err, unread)
	}
	stored := string(jsclient.JSON(a.state))
	if i := slices.IndexFunc(a.unconfirmed, func(w stateWrite) bool { return w.state == stored }); i >= 0 {
		a.confirm(a.unconfirmed[i])
	}
	if stored != write.state {
		return err
	}
	return nil
}

// confirm adds the changes of the write that is stored to the history.
func (a *watchedAlarm) confirm(w stateWrite) {
	a.unconfirmed = nil
	for _, c := range w.changes {
		a.addHistory(fmt.Sprintf("%s.%s/%s.%s.%d", a.rule.ID, c.Queue, c.Group, c.To, c.At.UnixNano()), alarm.Event{At: c.At, Change: &c})
	}
}

// addHistory keeps an event for writeHistory. Its ID prevents a second entry.
func (a *watchedAlarm) addHistory(id string, e alarm.Event) {
	a.unwritten = keepLast(append(a.unwritten, historyEntry{id, e}), maxUnwritten)
}

// writeHistory stores the waiting entries of an alarm's history. After a failure, the next evaluation continues.
func (r *watcher) writeHistory(ctx context.Context, a *watchedAlarm) error {
	for ; len(a.unwritten) > 0; a.unwritten = a.unwritten[1:] {
		if err := r.w.o.Journal.Append(ctx, journalKey(a.project, a.rule.ID), a.unwritten[0].id, jsclient.JSON(a.unwritten[0].event)); err != nil {
			return err
		}
	}
	a.unwritten = nil
	return nil
}

func keepLast[T any](all []T, n int) []T { return all[max(len(all)-n, 0):] }
