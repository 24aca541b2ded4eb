package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"dms/mapping/schema"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// End describes the end of an earlier copy of a stream.
type End struct {
	Last    uint64    `json:"last"`
	Stored  int64     `json:"stored,omitempty"` // time of message Last in Unix nanoseconds; 0 if unknown
	Created time.Time `json:"created,omitzero"` // zero if unknown
	Exact   Exact     `json:"exact,omitzero"`
}

// Exact is the last moment at which a copy had no message that was removed from its stream.
type Exact struct {
	At      time.Time `json:"at"`
	Removed uint64    `json:"removed"` // messages that had ever been removed from the stream by then
}

// Changes is the result of an incremental pass.
type Changes struct {
	Streams     []Stream
	Fingerprint string
	Unchanged   bool // the earlier copy is current, and Streams is empty
}

// Changes continues the copy whose streams end at base. previous is the fingerprint of the pass that completed it, or empty.
func (c *Run) Changes(ctx context.Context, base map[string]End, previous string) (changes Changes, err error) {
	now := time.Now().UTC()
	infos, fingerprint, err := c.inspect(ctx)
	if err != nil {
		return changes, err
	}
	stale := func(name string) bool {
		copied, has := base[name]
		return has && infos[name] != nil && slices.Contains(sharedStreams, name) && needsReread(copied.Exact, infos[name].State, now)
	}
	// Equal fingerprints mean that no stream has changed from before the base was read until this call.
	if fingerprint == previous && !slices.ContainsFunc(sharedStreams, stale) {
		return Changes{Fingerprint: fingerprint, Unchanged: true}, nil
	}
	for name, copied := range base {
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
	if err == nil && previous == "" { // much may be missing, and the round should be short
		err = c.catchUp(ctx)
	}
	if err != nil {
		return changes, err
	}
	all, err := c.rounds(ctx)
	for i := range all {
		all[i].Exact = exact[all[i].Config.Name]
	}
	return Changes{Streams: all, Fingerprint: fingerprint}, err
}

// inspect returns the state of all streams, and a hash that changes whenever one of them does.
func (c *Run) inspect(ctx context.Context) (_ map[string]*jetstream.StreamInfo, fingerprint string, err error) {
	names, err := c.store.Account.Names(ctx, ">")
	if err != nil {
		return nil, "", err
	}
	slices.Sort(names)
	all, err := c.store.Account.Infos(ctx, names)
	if err != nil {
		return nil, "", err
	}
	infos, hash := make(map[string]*jetstream.StreamInfo), sha256.New()
	for i, info := range all {
		if info.Config.Name == names[i] {
			infos[names[i]] = info
		}
		hash.Write(jsclient.JSON([]any{names[i], info.Config, info.Created, info.State.FirstSeq, info.State.LastSeq, info.State.Msgs}))
	}
	return infos, hex.EncodeToString(hash.Sum(nil)), nil
}

// isSameStream reports whether the sequences of a copy still stand for the same messages. A restore reuses sequences, and so does a
// stream that has lost its newest messages with two of its disks.
func (c *Run) isSameStream(ctx context.Context, name string, info *jetstream.StreamInfo, copied End) (bool, error) {
	if info == nil || slices.Contains(stateStreams, name) {
		return false, nil
	}
	_, isQueue := schema.ParseStreamName(name)
	state, sameCreation := info.State, copied.Created.Equal(info.Created)
	switch {
	case !sameCreation && !copied.Created.IsZero():
		return false, nil
	case copied.Last > state.LastSeq && sameCreation:
		// Starting again would discard the only copy of these messages.
		return false, errcode.Wrap(errcode.Unavailable, fmt.Errorf("stream %s ends at sequence %d, but its backup ends at %d", name, state.LastSeq, copied.Last))
	case copied.Last > state.LastSeq:
		return false, nil
	case copied.Last < state.FirstSeq:
		return isQueue || sameCreation, nil // no copied message is used
	case copied.Stored == 0:
		return sameCreation, nil
	case copied.Last == state.LastSeq && copied.Stored == state.LastTime.UnixNano():
		return true, nil
	}
	last, err := c.store.Account.Get(ctx, name, copied.Last)
	if jsclient.Absent(err) || streamIsGone(err) {
		return sameCreation, nil
	}
	return last.Stored.UnixNano() == copied.Stored, err
}

// continueShared prepares the shared streams for the first round, and returns when each copy was last exact.
func (c *Run) continueShared(base map[string]End, infos map[string]*jetstream.StreamInfo, now time.Time) (map[string]Exact, error) {
	exact := make(map[string]Exact)
	for _, name := range sharedStreams {
		last, continued := c.last[name]
		if info := infos[name]; info != nil {
			exact[name] = Exact{At: now, Removed: removedFrom(info.State)}
		}
		if !continued {
			if err := c.restart(name); err != nil {
				return nil, err
			}
			continue
		}
		// First must be read before the journals: a message that was removed later may have a destination that was already read.
		state := infos[name].State
		c.copied[name] = &Stream{Started: now, First: max(state.FirstSeq, 1), Last: last}
		if then := base[name].Exact; leftovers(then, state) > 0 {
			exact[name] = then
		}
	}
	return exact, nil
}

func removedFrom(s jetstream.StreamState) uint64 { return s.LastSeq - s.Msgs }

// leftovers returns the most messages that a copy can have after the stream's first sequence, although the stream has removed them.
func leftovers(then Exact, s jetstream.StreamState) uint64 {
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
func needsReread(then Exact, s jetstream.StreamState, now time.Time) bool {
	n := leftovers(then, s)
	return n > 0 && (n >= s.Msgs || now.Sub(then.At) >= min(time.Duration(s.Bytes/rereadRate)*time.Second, rereadWithin))
}
