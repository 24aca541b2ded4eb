package mapping

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// BackupBase describes the copy of a project that the caller of BackupChanges already has.
type BackupBase struct {
	Streams map[string]CopiedStream `json:"streams,omitempty"`
	// Fingerprint is that of the call that completed the copy. It is empty if the copy has changed since.
	Fingerprint string `json:"fingerprint,omitempty"`
}

// CopiedStream describes the end of the caller's copy of a stream.
type CopiedStream struct {
	Last    uint64    `json:"last"`
	Stored  int64     `json:"stored,omitempty"` // time of message Last in Unix nanoseconds; 0 if unknown
	Created time.Time `json:"created,omitzero"` // zero if unknown
	Exact   ExactCopy `json:"exact,omitzero"`
}

// ExactCopy is the last moment at which a copy had no message that was removed from its stream.
type ExactCopy struct {
	At      time.Time `json:"at"`
	Removed uint64    `json:"removed"` // messages that had ever been removed from the stream by then
}

// BackupChanges is the result of Broker.BackupChanges.
type BackupChanges struct {
	Streams     []BackedUp
	Fingerprint string
	// Unchanged means that the caller's copy is current. Streams is then empty.
	Unchanged bool
}

// BackupChanges is Backup for a caller that has an earlier copy. It continues each stream of the base that is still the same
// stream, and restarts the others. The caller discards the messages before each stream's First.
func (b *Broker) BackupChanges(ctx context.Context, id tenancy.ProjectID, base BackupBase, take TakeMessages) (changes BackupChanges, err error) {
	err = b.withBackupRun(ctx, id, take, func(c *backupRun) (err error) {
		changes, err = c.changes(ctx, base)
		return err
	})
	return changes, err
}

func (c *backupRun) changes(ctx context.Context, base BackupBase) (changes BackupChanges, err error) {
	now := time.Now().UTC()
	infos, fingerprint, err := c.inspect(ctx)
	if err != nil {
		return changes, err
	}
	stale := func(name string) bool {
		copied, has := base.Streams[name]
		return has && infos[name] != nil && slices.Contains(sharedStreams, name) && needsReread(copied.Exact, infos[name].State, now)
	}
	// Equal fingerprints mean that no stream has changed from before the base was read until this call.
	if fingerprint == base.Fingerprint && !slices.ContainsFunc(sharedStreams, stale) {
		return BackupChanges{Fingerprint: fingerprint, Unchanged: true}, nil
	}
	for name, copied := range base.Streams {
		same, err := c.isSameStream(ctx, name, infos[name], copied)
		if err != nil {
			return changes, err
		}
		if same && !stale(name) {
			c.last[name] = copied.Last
		} else if err := c.restart(name); err != nil {
			return changes, err
		}
	}
	exact, err := c.continueShared(base, infos, now)
	if err == nil && base.Fingerprint == "" { // much may be missing, and the round should be short
		err = c.catchUp(ctx)
	}
	if err != nil {
		return changes, err
	}
	all, err := c.rounds(ctx)
	for i := range all {
		all[i].Exact = exact[all[i].Config.Name]
	}
	return BackupChanges{Streams: all, Fingerprint: fingerprint}, err
}

// inspect returns the state of all streams, and a hash that changes whenever one of them does.
func (c *backupRun) inspect(ctx context.Context) (_ map[string]*jetstream.StreamInfo, fingerprint string, err error) {
	names, err := c.Names(ctx, ">")
	if err != nil {
		return nil, "", err
	}
	slices.Sort(names)
	all, err := c.Infos(ctx, names)
	if err != nil {
		return nil, "", err
	}
	infos, hash := make(map[string]*jetstream.StreamInfo), sha256.New()
	for i, info := range all {
		if info.Config.Name == names[i] {
			infos[names[i]] = info
		}
		hash.Write(streams.JSON([]any{names[i], info.Config, info.Created, info.State.FirstSeq, info.State.LastSeq, info.State.Msgs}))
	}
	return infos, hex.EncodeToString(hash.Sum(nil)), nil
}

// isSameStream reports whether the sequences of a copy still stand for the same messages. A restore reuses sequences, and so does a
// stream that has lost its newest messages with two of its disks.
func (c *backupRun) isSameStream(ctx context.Context, name string, info *jetstream.StreamInfo, copied CopiedStream) (bool, error) {
	if info == nil || slices.Contains(stateStreams, name) {
		return false, nil
	}
	_, isQueue := layout.ParseStreamName(name)
	state, sameCreation := info.State, copied.Created.Equal(info.Created)
	switch {
	case !sameCreation && !copied.Created.IsZero():
		return false, nil
	case copied.Last > state.LastSeq && sameCreation:
		// Starting again would discard the only copy of these messages.
		return false, dms.Wrap(dms.Unavailable, fmt.Errorf("stream %s ends at sequence %d, but its backup ends at %d", name, state.LastSeq, copied.Last))
	case copied.Last > state.LastSeq:
		return false, nil
	case copied.Last < state.FirstSeq:
		return isQueue || sameCreation, nil // no copied message is used
	case copied.Stored == 0:
		return sameCreation, nil
	case copied.Last == state.LastSeq && copied.Stored == state.LastTime.UnixNano():
		return true, nil
	}
	last, err := c.Get(ctx, name, copied.Last)
	if streams.Absent(err) || streamIsGone(err) {
		return sameCreation, nil
	}
	return last.Stored.UnixNano() == copied.Stored, err
}

// continueShared prepares the shared streams for the first round, and returns when each copy was last exact.
func (c *backupRun) continueShared(base BackupBase, infos map[string]*jetstream.StreamInfo, now time.Time) (map[string]ExactCopy, error) {
	exact := make(map[string]ExactCopy)
	for _, name := range sharedStreams {
		last, continued := c.last[name]
		if info := infos[name]; info != nil {
			exact[name] = ExactCopy{At: now, Removed: removedFrom(info.State)}
		}
		if !continued {
			if err := c.restart(name); err != nil {
				return nil, err
			}
			continue
		}
		// First must be read before the journals: a message that was removed later may have a destination that was already read.
		state := infos[name].State
		c.copied[name] = &BackedUp{Begun: now, First: max(state.FirstSeq, 1), Last: last}
		if then := base.Streams[name].Exact; leftovers(then, state) > 0 {
			exact[name] = then
		}
	}
	return exact, nil
}

func removedFrom(s jetstream.StreamState) uint64 { return s.LastSeq - s.Msgs }

// leftovers returns the most messages that a copy can have after the stream's first sequence, although the stream has removed them.
func leftovers(then ExactCopy, s jetstream.StreamState) uint64 {
	if s.Msgs == 0 {
		return 0
	}
	gaps := s.LastSeq + 1 - s.FirstSeq - s.Msgs
	return min(gaps, removedFrom(s)-then.Removed)
}

const (
	// rereadRate limits the average bytes per second that are spent on rereading a shared stream, up to rereadWithin.
	rereadRate   = 200_000
	rereadWithin = 10 * time.Minute
)

// needsReread decides when the copy of a shared stream is replaced. Appending to it never drops removed messages, which a restore
// would bring back.
func needsReread(then ExactCopy, s jetstream.StreamState, now time.Time) bool {
	n := leftovers(then, s)
	return n > 0 && (n >= s.Msgs || now.Sub(then.At) >= min(time.Duration(s.Bytes/rereadRate)*time.Second, rereadWithin))
}
