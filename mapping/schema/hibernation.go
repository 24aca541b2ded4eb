package schema

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

// Stream records which stream holds a queue's messages, which processes may use it, and whether the queue hibernates: an idle queue gives
// up its stream until its next use. The zero value means the stream that the queue was created with.
type Stream struct {
	Number uint32 `json:"number,omitempty"` // numeric suffix in the name of the queue's latest stream, even during hibernation
	First  uint32 `json:"first,omitempty"`  // Number of the queue's first stream: 1 if the queue was created without a stream
	// Users are the processes that have registered to use the stream. Each must agree to hibernation.
	Users []User `json:"users,omitempty"`
	// Closing identifies a running attempt to hibernate. A process that starts using the queue clears it, which aborts the attempt.
	Closing string `json:"closing,omitempty"`
	// Next is the configuration of the stream to create at the next use. It is set only during hibernation.
	Next json.RawMessage `json:"next,omitempty"`

	stored.UnknownFields
}

// User identifies a node process that is registered to use a queue's stream.
type User struct {
	Node    string `json:"node"`
	Process string `json:"process"`

	stored.UnknownFields
}

// Hibernated reports whether the queue is hibernating (idle and without a stream).
func (s *Stream) Hibernated() bool { return len(s.Next) > 0 }

// NeverWoken reports whether the queue has never had a stream, and so neither a coordinator nor a journal.
func (s *Stream) NeverWoken() bool { return s.Hibernated() && s.Number < s.First }

// Admit registers u, and aborts any attempt to hibernate. u replaces an earlier process of its node, because that has exited.
func (s *Stream) Admit(u User) {
	s.Closing = ""
	s.Users = append(slices.DeleteFunc(s.Users, func(have User) bool { return have.Node == u.Node }), u)
}

// Hibernate gives up the stream last, which ends at seq. The next stream has the same settings, and starts at seq+1.
func (s *Stream) Hibernate(id domain.QueueID, last jetstream.StreamConfig, seq uint64) {
	last.Name = NumberedStream(id, s.Number+1)
	last.Subjects = []string{QueueSubjects(id)} // omit NameSubject, because a metadata record now reserves the queue's name
	last.FirstSeq = seq + 1
	last.Metadata = maps.Clone(last.Metadata)
	maps.DeleteFunc(last.Metadata, func(key, _ string) bool { return strings.HasPrefix(key, "_nats.") }) // JetStream adds these itself
	*s = Stream{Number: s.Number, First: s.First, Next: jsclient.JSON(last), UnknownFields: s.UnknownFields}
}

// Unused returns the Stream of a new queue that gets the stream first at its first use.
func Unused(id domain.QueueID, first jetstream.StreamConfig) Stream {
	s := Stream{First: 1}
	s.Hibernate(id, first, 0)
	return s
}

// Wake ends hibernation, and advances s.Number to the new stream.
func (s *Stream) Wake() {
	*s = Stream{Number: s.Number + 1, First: s.First, UnknownFields: s.UnknownFields}
}

func (s *Stream) NextConfig() (c jetstream.StreamConfig, err error) {
	if err = json.Unmarshal(s.Next, &c); err != nil {
		err = fmt.Errorf("%w: %w", stored.ErrUnreadable, err)
	}
	c.MaxMsgSize = MaxStored // the queue's first stream may have had a lower limit
	return c, err
}

// IdleCheckRequest asks a node whether a queue may hibernate.
type IdleCheckRequest struct {
	Queue domain.QueueRef `json:"queue"`
	// Unused is how long the node must not have used the stream. After agreeing, it must register again before its next use.
	Unused time.Duration `json:"unused"`
	// Replicas requests the state of the node's replicas of the stream, instead of its consent.
	Replicas bool `json:"replicas,omitempty"`
}

// IdleCheckResponse is a node's response to an IdleCheckRequest. Rests means that it agrees.
type IdleCheckResponse struct {
	User     User      `json:"user"`
	Rests    bool      `json:"rests,omitempty"`
	Replicas []Replica `json:"replicas,omitempty"` // the node's replicas of the stream, if requested
	Ended    string    `json:"ended,omitempty"`    // name of a node that has left the cluster for good, and cannot respond
}

type Replica struct {
	Messages uint64 `json:"messages,omitempty"`
	Last     uint64 `json:"last,omitempty"` // sequence of the last message that the replica stored
}
