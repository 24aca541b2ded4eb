package project

import (
	"context"
	"errors"
	"fmt"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"

	"github.com/google/uuid"
)

// This file stores copies of unsettled messages in layout.AsideStream, so that the queue's stream can be purged past
// them. The queue's journal records which copies are valid.

// ErrNoCopy means that neither the nearest replica nor the leader of layout.AsideStream has a copy of the message.
var ErrNoCopy = errors.New("the copy of the message was not found")

// StoredCopies lists one queue's message copies in layout.AsideStream.
type StoredCopies struct {
	Exists   bool              // whether the project has the stream
	Epoch    string            // identifies the stream's latest restore; see layout.AsideEpoch
	Subjects map[uint64]string // subject of each copy, keyed by the original's sequence
	End      uint64            // the stream's last sequence number
}

// ListCopies lists a queue's message copies, as reported by the leader of layout.AsideStream.
func (s *Project) ListCopies(ctx context.Context, id dms.QueueID) (StoredCopies, error) {
	info, err := s.Info(ctx, layout.AsideStream, streams.JSON(map[string]string{"subjects_filter": layout.CopiesFilter(id)}))
	if streams.NoStream(err) {
		return StoredCopies{}, nil
	}
	if err != nil {
		return StoredCopies{}, err
	}
	c := StoredCopies{Exists: true, Epoch: layout.AsideEpoch(info.Config), Subjects: make(map[uint64]string), End: info.State.LastSeq}
	for subject := range info.State.Subjects {
		if seq, _, ok := layout.ParseCopySubject(subject); ok {
			c.Subjects[seq] = subject
		}
	}
	return c, nil
}

// PrepareCopies creates layout.AsideStream if necessary, and returns its epoch. It fails while a node runs a version that
// cannot read copies.
func (s *Project) PrepareCopies(ctx context.Context) (epoch string, err error) {
	info, err := s.Info(ctx, layout.AsideStream, nil)
	if !streams.NoStream(err) {
		return layout.AsideEpoch(info.Config), err
	}
	if s.Host.AllowCopies != nil {
		if err := s.Host.AllowCopies(ctx, s.ID); err != nil {
			return "", err
		}
	}
	if err := s.ensure(ctx, layout.AsideConfig()); err != nil {
		return "", err
	}
	info, err = s.Info(ctx, layout.AsideStream, nil)
	return layout.AsideEpoch(info.Config), err
}

// StoreCopy returns nil once a quorum has a copy of the message, from this call or an earlier one.
func (s *Project) StoreCopy(ctx context.Context, id dms.QueueID, m streams.Message) error {
	settle, err := s.Quota.ReserveMove(ctx, int64(len(m.Payload))+RecordOverhead)
	if err != nil {
		return err
	}
	defer settle()
	_, err = s.Publish(ctx, layout.CopyOf(id, m), uuid.NewString())
	if streams.WrongSequence(err) {
		// JetStream also reports a conflict with a write that is only proposed, and may never be committed.
		_, err = s.ReadCopy(ctx, id, m.Seq)
	}
	return err
}

// ReadCopy reads a message's copy from layout.AsideStream and returns it in its original form, or ErrNoCopy.
func (s *Project) ReadCopy(ctx context.Context, id dms.QueueID, seq uint64) (streams.Message, error) {
	got, err := s.ScanToEnd(ctx, layout.AsideStream, layout.CopyFilter(id, seq), 1, 1, 1)
	if err != nil && !streams.NoStream(err) {
		return streams.Message{}, err
	}
	if len(got) == 0 {
		return streams.Message{}, fmt.Errorf("message %d of queue %s: %w", seq, id, ErrNoCopy)
	}
	return layout.OriginalOf(got[0])
}
