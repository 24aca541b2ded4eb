package jsclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The subjects of JetStream's API. The name of a stream follows, except after accountInfo.
const (
	directPrefix       = "$JS.API.DIRECT.GET."
	msgGetPrefix       = "$JS.API.STREAM.MSG.GET."
	msgDeletePrefix    = "$JS.API.STREAM.MSG.DELETE."
	purgePrefix        = "$JS.API.STREAM.PURGE."
	infoPrefix         = "$JS.API.STREAM.INFO."
	consumerInfoPrefix = "$JS.API.CONSUMER.INFO." // followed by stream and consumer
	stepDownPrefix     = "$JS.API.STREAM.LEADER.STEPDOWN."
	accountInfo        = "$JS.API.INFO"
)

// Account reads and writes the streams of one account.
type Account struct {
	Conn          *nats.Conn
	Calls         *Client // requests and their single replies
	RTTEstimators struct{ Sends, Writes ResponseTimes }
	// subjectOf returns a subject that only this stream uses, for confirmMissing. If that is empty, the server is trusted.
	subjectOf func(stream string) string
	// Present, if set, returns the name that a stream has at present. All methods take the others, too.
	Present func(stream string) string
}

func (a *Account) present(stream string) string {
	if a.Present == nil {
		return stream
	}
	return a.Present(stream)
}

// Open returns the account of a connection. streamOf returns the stream that stores a subject.
func Open(conn *nats.Conn, streamOf, subjectOf func(string) string) (*Account, error) {
	calls, err := NewClient(conn, conn.NewInbox()+".", streamOf)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Subscribe(LedPrefix+">", calls.leaders.leaderElected); err != nil {
		return nil, err
	}
	a := &Account{Conn: conn, Calls: calls, subjectOf: subjectOf}
	a.RTTEstimators.Sends.coalesced, a.RTTEstimators.Writes.coalesced = &calls.coalesced, &calls.coalesced
	return a, nil
}

// requestEach sends n requests at once, skipping nil ones, and calls f with each reply or error. It returns one of f's errors.
func (a *Account) requestEach(ctx context.Context, n int, request func(i int) *nats.Msg, f func(i int, m *nats.Msg, err error) error) (failed error) {
	calls := make([]*Call, n)
	for i := range calls {
		if m := request(i); m != nil {
			var err error
			if calls[i], err = a.Calls.Start(m); err != nil {
				failed = err
			}
		}
	}
	for i, c := range calls {
		if c != nil {
			m, err := c.Wait(ctx)
			if err = f(i, m, err); err != nil {
				failed = err
			}
		}
	}
	return failed
}

// Names returns the streams that use the subject. The metadata leader responds, so the streams need no leaders.
func (a *Account) Names(ctx context.Context, subject string) (names []string, err error) {
	type page struct {
		Total   int      `json:"total"`
		Streams []string `json:"streams"`
	}
	for {
		p, err := readAs[page](ctx, a.Calls, "$JS.API.STREAM.NAMES", JSON(map[string]any{"offset": len(names), "subject": subject}))
		if err != nil {
			return nil, err
		}
		names = append(names, p.Streams...)
		if len(p.Streams) == 0 || len(names) >= p.Total {
			return names, nil
		}
	}
}

// infosAtOnce is how many requests of one call of Infos wait in the servers' queues, ahead of those of other projects.
const infosAtOnce = 32

// Infos queries the leaders of many streams. The info of a stream that does not exist any more is empty.
func (a *Account) Infos(ctx context.Context, names []string) ([]*jetstream.StreamInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, FailoverTimeout)
	defer cancel()
	infos := make([]*jetstream.StreamInfo, len(names))
	var all panics.Group
	all.SetLimit(infosAtOnce)
	for i, name := range names {
		all.Go(func() error {
			if ctx.Err() != nil {
				return errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
			}
			info, err := a.Info(ctx, name, nil)
			if err != nil && !NoStream(err) {
				return err
			}
			infos[i] = &info
			return nil
		})
	}
	return infos, all.Wait()
}

// errLeaderless means that the responding server knows no leader of the stream. It reports its own state, which may be empty.
var errLeaderless = fmt.Errorf("%w: only a leaderless replica responded", jetstream.ErrNoStreamResponse)

func checkLeader(info *jetstream.StreamInfo) error {
	if info.Cluster != nil && info.Cluster.Leader == "" {
		return errLeaderless
	}
	return nil
}

// Info queries the stream's leader; request may be nil.
func (a *Account) Info(ctx context.Context, stream string, request []byte) (info jetstream.StreamInfo, err error) {
	stream = a.present(stream)
	err = a.Calls.read(ctx, infoPrefix+stream, request, func(ctx context.Context, m *nats.Msg) error {
		info = jetstream.StreamInfo{}
		err := Reply(m, &info)
		if NoStream(err) {
			return a.confirmMissing(ctx, stream, err)
		}
		return cmp.Or(err, checkLeader(&info))
	})
	return info, err
}

// confirmMissing makes the response that a stream does not exist transient if the cluster lists the stream. A server responds so until it
// has created its own replica, although the others may already have a leader.
func (a *Account) confirmMissing(ctx context.Context, stream string, missing error) error {
	subject := a.subjectOf(stream)
	if subject == "" {
		return missing
	}
	names, err := a.Names(ctx, subject)
	switch {
	case err != nil:
		return err
	case slices.Contains(names, stream):
		return fmt.Errorf("%w: %v", jetstream.ErrNoStreamResponse, missing) // an error that may pass
	}
	return missing
}

// Ack is JetStream's response to a stored message.
type Ack struct {
	Stream    string `json:"stream"`
	Sequence  uint64 `json:"seq"`
	Duplicate bool   `json:"duplicate"`
}

// Publish stores one message, and retries while the stream has no leader. The id keeps it from being stored twice.
func (a *Account) Publish(ctx context.Context, m *nats.Msg, id string) (Ack, error) {
	m.Header.Set(jetstream.MsgIDHeader, id)
	var ack Ack
	err := a.publish(ctx, func(c *Call) error { return c.Put(m) }, &ack)
	return ack, err
}

// PublishTogether is Publish for messages that have their ids, and are stored all together or not at all.
func (a *Account) PublishTogether(ctx context.Context, all []*nats.Msg) error {
	err := a.publish(ctx, func(c *Call) error { return c.PutTogether(all) }, nil)
	if Code(err) == CodeBatchDuplicate { // they are stored, and the response to that was lost
		return nil
	}
	return err
}

func (a *Account) publish(ctx context.Context, put func(*Call) error, into any) error {
	c := a.Calls.Expect()
	defer c.Cancel()
	return a.RTTEstimators.Writes.RetryDuringElection(ctx, func(ctx context.Context) error {
		if err := put(c); err != nil {
			return err
		}
		return c.Committed(ctx, into)
	})
}

// Purge removes the messages that match filter, or all, before a sequence, or 0 for the end. A missing stream is no error.
func (a *Account) Purge(ctx context.Context, stream, filter string, before uint64) error {
	subject, request := purgePrefix+a.present(stream), JSON(struct {
		Filter string `json:"filter,omitempty"`
		Before uint64 `json:"seq,omitempty"`
	}{filter, before})
	// Only the reply to the last attempt counts: one that is still in flight might remove what the caller stores next.
	err := retryWith(ctx, a.Calls.coalesced.attemptLimit, func(ctx context.Context) error {
		m, err := a.Calls.request(ctx, subject, request)
		if err != nil {
			return err
		}
		return Reply(m, nil)
	})
	if NoStream(err) {
		return nil
	}
	return err
}

// PurgeIfAny is Purge to the end, but saves the replicated write if the leader has no matching message. It can miss a message that is
// being stored, so it is only for data that nothing can reach any more.
func (a *Account) PurgeIfAny(ctx context.Context, stream, filter string) error {
	if first, err := a.Next(ctx, stream, filter, 1); NoStream(err) || err == nil && first == nil {
		return nil
	}
	return a.Purge(ctx, stream, filter, 0)
}

// removalTakes is how long a busy leader may need for each message. A retry before it has finished would add to its work.
const removalTakes = 12 * time.Millisecond

// Remove removes messages by their sequences. It is no error if one does not exist any more. A purge would be faster, even at the
// front of the stream, but would also delete the healthy copies of older messages that a corrupt leader lacks.
func (a *Account) Remove(ctx context.Context, stream string, places []uint64) error {
	stream = a.present(stream)
	gone := make([]bool, len(places))
	var from, next uint64 // the leader has no message from the one up to the other
	limit := func(number int, left time.Duration) time.Duration {
		return max(a.Calls.coalesced.attemptLimit(number, left), min(time.Duration(len(places))*removalTakes, AttemptFor, left))
	}
	return retryWith(ctx, limit, func(ctx context.Context) error {
		return a.requestEach(ctx, len(places), func(i int) *nats.Msg {
			if gone[i] {
				return nil
			}
			return &nats.Msg{Subject: msgDeletePrefix + stream, Data: JSON(map[string]any{"seq": places[i], "no_erase": true})}
		}, func(i int, m *nats.Msg, err error) error {
			if err == nil {
				err = Reply(m, nil)
			}
			if Code(err) == CodeDeleteFailed {
				// This code has several causes besides a missing message, so ask the leader which message it still has. One request usually covers
				// all sequences; with one for each, a retried call would never finish on a busy machine.
				if places[i] < from || places[i] >= next {
					found, failed := a.Next(ctx, stream, ">", places[i])
					switch {
					case failed != nil:
						return failed
					case found == nil:
						from, next = places[i], math.MaxUint64
					default:
						from, next = places[i], found.Seq
					}
				}
				if places[i] >= next {
					return MarkTransient(err)
				}
				err = nil
			}
			if gone[i] = err == nil || Code(err) == CodeNoSequence; gone[i] {
				return nil
			}
			return err
		})
	})
}

func (a *Account) Usage(ctx context.Context) (jetstream.AccountInfo, error) {
	return readAs[jetstream.AccountInfo](ctx, a.Calls, accountInfo, nil)
}

// StepDown makes the leader of a stream transfer leadership to another server.
func (a *Account) StepDown(ctx context.Context, stream string) error {
	_, err := a.Calls.request(ctx, stepDownPrefix+a.present(stream), nil)
	return err
}

// ConsumerInfo queries the leader of a consumer.
func (a *Account) ConsumerInfo(ctx context.Context, stream, consumer string) (jetstream.ConsumerInfo, error) {
	return readAs[jetstream.ConsumerInfo](ctx, a.Calls, consumerInfoPrefix+stream+"."+consumer, nil)
}

// JSON encodes a request or a record of the service. A failure is a mistake in the code, so it panics.
func JSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("cannot encode an internal request: " + err.Error())
	}
	return b
}
