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

// Stream says which stream a queue has, and who may use it. Without it, the queue has the one it was made with.
type Stream struct {
	Number uint32 `json:"number,omitempty"` // of the present stream, or of the last one
	First  uint32 `json:"first,omitempty"`  // of the first one that the queue has had, or will have
	// Users are the processes that may use the stream.
	Users []User `json:"users,omitempty"`
	// Closing is the attempt to put the queue to sleep that is under way. Whoever wants to use the queue ends it.
	Closing string `json:"closing,omitempty"`
	// Next is set while the queue sleeps, and has no stream: the configuration of the next one.
	Next json.RawMessage `json:"next,omitempty"`

	stored.Members `json:"-"`
}

// User is a process of a node.
type User struct {
	Node    string `json:"node"`
	Process string `json:"process"`

	stored.Members `json:"-"`
}

// Asleep reports whether the queue sleeps.
func (s *Stream) Asleep() bool { return len(s.Next) > 0 }

// NeverWoken reports whether the queue was made without a stream and has had none since, nor a home or a journal.
func (s *Stream) NeverWoken() bool { return s.Asleep() && s.Number < s.First }

// Admit adds a user. The earlier process of its node has ended.
func (s *Stream) Admit(u User) {
	s.Closing = ""
	s.Users = append(slices.DeleteFunc(s.Users, func(have User) bool { return have.Node == u.Node }), u)
}

// Sleep notes that the queue has no stream any more, but goes on after this sequence when it wakes.
func (s *Stream) Sleep(id dms.QueueID, last jetstream.StreamConfig, seq uint64) {
	last.Name = NumberedStream(id, s.Number+1)
	last.Subjects = []string{QueueSubjects(id)} // a record has the name of the queue
	last.FirstSeq = seq + 1
	kept := make(map[string]string)
	for key, value := range last.Metadata {
		if !strings.HasPrefix(key, "_nats.") { // which JetStream adds
			kept[key] = value
		}
	}
	last.Metadata = kept
	*s = Stream{Number: s.Number, First: s.First, Next: streams.JSON(last), Members: s.Members}
}

// Unused is for a queue that is made without a stream.
func Unused(id dms.QueueID, first jetstream.StreamConfig) Stream {
	s := Stream{First: 1}
	s.Sleep(id, first, 0)
	return s
}

// Wake notes that a queue that slept has its next stream.
func (s *Stream) Wake() { *s = Stream{Number: s.Number + 1, First: s.First, Members: s.Members} }

// NextConfig is the configuration of the stream that a sleeping queue gets when it wakes.
func (s *Stream) NextConfig() (c jetstream.StreamConfig, err error) {
	if err = json.Unmarshal(s.Next, &c); err != nil {
		err = fmt.Errorf("%w: %w", stored.ErrUnreadable, err)
	}
	return c, err
}
