package layout

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"dms/mapping/dms"
	"dms/tenancy/stored"
	"dms/tenancy/streams"

	"github.com/nats-io/nats.go/jetstream"
)

// Stream records a queue's current stream, its hibernation state, and the processes that may use the stream. The zero
// value means the stream that the queue was created with.
type Stream struct {
	Number uint32 `json:"number,omitempty"` // number of the current stream, or of the last one while the queue hibernates
	First  uint32 `json:"first,omitempty"`  // number of the queue's first stream, which may not exist yet
	// Users are the processes that may use the stream.
	Users []User `json:"users,omitempty"`
	// Closing identifies a hibernation attempt in progress. A process that starts using the queue clears it, which
	// aborts the attempt.
	Closing string `json:"closing,omitempty"`
	// Next is the configuration of the stream to create on resume. It is set only while the queue hibernates and has no
	// stream.
	Next json.RawMessage `json:"next,omitempty"`

	stored.Members `json:"-"`
}

// User identifies a node process that is registered to use a queue's stream.
type User struct {
	Node    string `json:"node"`
	Process string `json:"process"`

	stored.Members `json:"-"`
}

// Asleep reports whether the queue is hibernating.
func (s *Stream) Asleep() bool { return len(s.Next) > 0 }

// NeverWoken reports whether the queue was created in hibernation and never resumed, so it has never had a stream, a
// coordinator or a journal.
func (s *Stream) NeverWoken() bool { return s.Asleep() && s.Number < s.First }

// Admit registers a process as a user of the stream, and aborts any hibernation attempt. It replaces the entry of the
// node's previous process, which has exited.
func (s *Stream) Admit(u User) {
	s.Closing = ""
	s.Users = append(slices.DeleteFunc(s.Users, func(have User) bool { return have.Node == u.Node }), u)
}

// Sleep marks the queue as hibernating. The stream created on resume will continue after seq.
func (s *Stream) Sleep(id dms.QueueID, last jetstream.StreamConfig, seq uint64) {
	last.Name = NumberedStream(id, s.Number+1)
	last.Subjects = []string{QueueSubjects(id)} // no name subject: a record now reserves the queue's name
	last.FirstSeq = seq + 1
	kept := make(map[string]string)
	for key, value := range last.Metadata {
		if !strings.HasPrefix(key, "_nats.") { // JetStream adds these keys itself
			kept[key] = value
		}
	}
	last.Metadata = kept
	*s = Stream{Number: s.Number, First: s.First, Next: streams.JSON(last), Members: s.Members}
}

// Unused returns the state of a queue that is created in hibernation, without a stream.
func Unused(id dms.QueueID, first jetstream.StreamConfig) Stream {
	s := Stream{First: 1}
	s.Sleep(id, first, 0)
	return s
}

// Wake marks a hibernating queue as resumed, and advances to the next stream number.
func (s *Stream) Wake() { *s = Stream{Number: s.Number + 1, First: s.First, Members: s.Members} }

// NextConfig returns the configuration of the stream to create when the queue resumes from hibernation.
func (s *Stream) NextConfig() (c jetstream.StreamConfig, err error) {
	if err = json.Unmarshal(s.Next, &c); err != nil {
		err = fmt.Errorf("%w: %w", stored.ErrUnreadable, err)
	}
	return c, err
}
