package store

import (
	"context"
	"errors"
	"fmt"
	"uuid"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// A message that a group still needs prevents the purge of later ones. This file copies such messages to schema.SpillStream, so that the
// queue's stream can be purged. The queue's journal records which copies are valid.

// ErrNoCopy means that neither the nearest replica nor the leader of schema.SpillStream has the message.
var ErrNoCopy = errors.New("the copy of the message was not found")

// StoredCopies lists one queue's messages in schema.SpillStream.
type StoredCopies struct {
	Exists   bool              // whether the project has the stream of message copies, schema.SpillStream
	Epoch    string            // ID of the latest restore of schema.SpillStream from a backup; "" if never restored
	Subjects map[uint64]string // subject of each message copy, keyed by the original message's sequence number
	End      uint64            // last sequence number of schema.SpillStream, the stream of message copies
}

// ListCopies queries the leader of schema.SpillStream. It returns the zero value if that stream does not exist.
func (s *Project) ListCopies(ctx context.Context, id domain.QueueID) (StoredCopies, error) {
	info, err := s.Account.Info(ctx, schema.SpillStream, jsclient.JSON(map[string]string{"subjects_filter": schema.CopiesFilter(id)}))
	if jsclient.NoStream(err) {
		return StoredCopies{}, nil
	}
	if err != nil {
		return StoredCopies{}, err
	}
	c := StoredCopies{Exists: true, Epoch: schema.SpillEpoch(info.Config), Subjects: make(map[uint64]string), End: info.State.LastSeq}
	for subject := range info.State.Subjects {
		if seq, _, ok := schema.ParseCopySubject(subject); ok {
			c.Subjects[seq] = subject
		}
	}
	return c, nil
}

// PrepareCopies creates schema.SpillStream if necessary, and returns its schema.SpillEpoch.
func (s *Project) PrepareCopies(ctx context.Context) (epoch string, err error) {
	info, err := s.Account.Info(ctx, schema.SpillStream, nil)
	if !jsclient.NoStream(err) {
		return schema.SpillEpoch(info.Config), err
	}
	if err := s.Streams.ensure(ctx, schema.SpillConfig()); err != nil {
		return "", err
	}
	info, err = s.Account.Info(ctx, schema.SpillStream, nil)
	return schema.SpillEpoch(info.Config), err
}

// StoreCopy copies m to schema.SpillStream. It returns nil once a quorum has the copy, from this call or an earlier one.
func (s *Project) StoreCopy(ctx context.Context, id domain.QueueID, m jsclient.Message) error {
	settle, err := s.Quota.ReserveMove(ctx, int64(len(m.Payload))+RecordOverhead)
	if err != nil {
		return err
	}
	defer settle()
	_, err = s.Account.Publish(ctx, schema.CopyOf(id, m), uuid.New().String())
	if jsclient.WrongSequence(err) {
		// A conflict does not prove that the copy exists: JetStream also reports one for a proposed write that may never be committed.
		_, err = s.ReadCopy(ctx, id, m.Seq)
	}
	return err
}

// ReadCopy returns a copied message as its queue stored it. The error wraps ErrNoCopy if there is no copy.
func (s *Project) ReadCopy(ctx context.Context, id domain.QueueID, seq uint64) (jsclient.Message, error) {
	got, err := s.Account.ScanToEnd(ctx, schema.SpillStream, schema.CopyFilter(id, seq), 1, 1, 1)
	if err != nil && !jsclient.NoStream(err) {
		return jsclient.Message{}, err
	}
	if len(got) == 0 {
		return jsclient.Message{}, fmt.Errorf("message %d of queue %s: %w", seq, id, ErrNoCopy)
	}
	return schema.OriginalOf(got[0])
}
