package quota

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// model is a queue in memory, with its own stream and a delay stream that another queue shares.
type model struct {
	own, delay modelStream
	consumed   groupstate.SeqRanges
	readBytes  int64
}

type modelStream struct {
	messages []jsclient.Message
	last     uint64
}

var filler = make([]byte, 200_000)

func (s *modelStream) add(subject string, size int) {
	s.last++
	s.messages = append(s.messages, jsclient.Message{Seq: s.last, Subject: subject, Payload: filler[:size]})
}

func (s *modelStream) state() jetstream.StreamState {
	state := jetstream.StreamState{FirstSeq: s.last + 1, LastSeq: s.last, Msgs: uint64(len(s.messages))}
	for _, m := range s.messages {
		state.FirstSeq = min(state.FirstSeq, m.Seq)
		state.Bytes += uint64(m.StoredSize())
	}
	return state
}

func (m *model) matching(stream string, from uint64) (all []jsclient.Message) {
	source := m.own
	if stream == schema.DelayStream {
		source = m.delay
	}
	for _, stored := range source.messages {
		if stored.Seq >= from && stored.Subject == "own" {
			all = append(all, stored)
		}
	}
	return all
}

func (m *model) size() (bytes int64) {
	for _, stored := range m.own.messages {
		if !m.consumed.Has(stored.Seq) {
			bytes += stored.StoredSize()
		}
	}
	for _, stored := range m.matching(schema.DelayStream, 1) {
		bytes += stored.StoredSize()
	}
	return bytes
}

func (m *model) ID() domain.QueueID                                   { return domain.QueueID(strings.Repeat("0", 32)) }
func (m *model) MayUse(stream string) bool                            { return stream == schema.DelayStream }
func (m *model) FreeDeadLetters(context.Context) error                { return nil }
func (m *model) Spawn(f func(context.Context))                        { go f(context.Background()) }
func (m *model) State(context.Context) (jetstream.StreamState, error) { return m.own.state(), nil }

func (m *model) Consumed(context.Context) (groupstate.SeqRanges, error) {
	return slices.Clone(m.consumed), nil
}

func (m *model) Info(context.Context, string, []byte) (jetstream.StreamInfo, error) {
	return jetstream.StreamInfo{State: m.delay.state()}, nil
}

func (m *model) Count(_ context.Context, stream, _ string, from uint64) (uint64, error) {
	return uint64(len(m.matching(stream, from))), nil
}

func (m *model) ScanToEnd(_ context.Context, stream, _ string, from uint64, batch, bytes int) (got []jsclient.Message, _ error) {
	for _, stored := range m.matching(stream, from) {
		if len(got) == batch || bytes <= 0 {
			break
		}
		got = append(got, stored)
		bytes -= len(stored.Payload)
		m.readBytes += stored.StoredSize()
	}
	return got, nil
}

// change applies one random change.
func (m *model) change(r *rand.Rand) {
	size := []int{1, 1, 1000, len(filler)}[r.IntN(4)]
	first, last := m.own.state().FirstSeq, m.own.last
	some := first + r.Uint64N(last+2-first)
	switch r.IntN(8) {
	case 0, 1:
		for range r.IntN(40) {
			m.own.add("own", size)
		}
	case 2:
		for range r.IntN(40) {
			m.delay.add([]string{"own", "other"}[r.IntN(2)], size)
		}
	case 3:
		m.consumed.Add(some, min(some+r.Uint64N(30), last))
	case 4:
		m.consumed.Add(1, min(some, last))
	case 5: // a purge or an expiry
		m.own.messages = slices.DeleteFunc(m.own.messages, func(stored jsclient.Message) bool { return stored.Seq < (first+some)/2 })
	case 6:
		m.delay.messages = slices.DeleteFunc(m.delay.messages, func(stored jsclient.Message) bool { return len(stored.Payload) == size && r.IntN(3) == 0 })
	case 7: // a seek
		m.consumed = m.consumed.Within(1, some)
	}
}

func TestBoundsAlwaysContainTheSizeAndEndUpExact(t *testing.T) {
	for seed := range uint64(40) {
		r, m, sizes := rand.New(rand.NewPCG(seed, 0)), &model{}, &queueSizes{}
		for step := range 120 {
			m.change(r)
			want := m.size()
			// An expired deadline allows one read of each part, which leaves the indexes half updated.
			e, finishes := effort{tolerance: []int64{0, 50_000, 2 << 20}[r.IntN(3)]}, r.IntN(2) == 0
			if finishes {
				e.deadline = time.Now().Add(time.Hour)
			}
			got, _, err := sizes.measureParts(t.Context(), m, e)
			if finishes && got.uncertainty() > 2*e.tolerance { // a pass that an earlier measurement began has ended
				got, _, err = sizes.measureParts(t.Context(), m, e)
			}
			if err != nil || got.Least > want || got.Most < want || finishes && got.uncertainty() > 2*e.tolerance {
				t.Fatalf("seed %d, step %d: measured %+v with the tolerance %d, want %d; %v", seed, step, got, e.tolerance, want, err)
			}
		}
	}
}

func TestAMeasurementReadsOnlyWhatItNeeds(t *testing.T) {
	const limit = 100 << 20
	m, sizes := &model{}, &queueSizes{}
	expect := func(when string, full bool, mostRead int64) {
		t.Helper()
		m.readBytes = 0
		got, _, err := sizes.measure(t.Context(), m, limit)
		for err == nil && got.Most >= fullLevel(limit) && got.Least < fullLevel(limit) { // a slow machine has run out of time
			got, _, err = sizes.measure(t.Context(), m, limit)
		}
		if err != nil || (got.Least >= fullLevel(limit)) != full || m.readBytes > mostRead {
			t.Errorf("%s: measured %+v after reading %d bytes; %v", when, got, m.readBytes, err)
		}
	}
	add := func(n int) {
		for range n {
			m.own.add("own", 100_000)
		}
	}
	add(500)
	expect("half full", false, 0)
	add(600)
	expect("full, nothing consumed", true, 0)
	m.consumed.Add(1, 30)
	expect("full, a few consumed", true, 8<<20)
	expect("unchanged", true, 0)
	m.consumed.Add(1, 1095)
	expect("nearly all consumed", false, 1<<20)
	add(100)
	expect("a few more", false, 0)
}

// staleCount is a model whose count comes from a replica that has not applied the latest deletions.
type staleCount struct {
	*model
	count uint64
}

func (s staleCount) Count(context.Context, string, string, uint64) (uint64, error) {
	return s.count, nil
}

func TestAStaleCountDoesNotChargeTheMessagesOfOtherQueues(t *testing.T) {
	const limit = 1 << 20
	m := &model{}
	for range 10 {
		m.delay.add("other", len(filler))
	}
	m.delay.add("own", 1)
	got, _, err := new(queueSizes).measure(t.Context(), staleCount{m, 11}, limit)
	if err != nil || got.Least > m.size() {
		t.Errorf("measured %+v, want %d; %v", got, m.size(), err)
	}
}
