package project

import (
	"context"
	"math/bits"
	"time"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// labelSets are the distinct sets of labels that the messages of a queue have. Each is a subject of the stream, and
// JetStream needs memory for each subject, so their number is limited.
type labelSets struct {
	turn  streams.Turn // guards the rest
	known map[string]struct{}
	asked time.Time // when the stream was asked which it has
	spare int       // how many new ones this node may add before it asks again
}

const (
	// The stream answers with all of its sets. So a node takes one part in labelShares of the room that is left without asking again, for
	// labelsFresh.
	labelShares = 16
	labelsFresh = time.Second
)

// CheckLabels refuses a set of labels the queue has not seen when it has seen the
// most it may. Sends at the same moment through other nodes may pass it by a few.
func (s *Project) CheckLabels(ctx context.Context, q *Queue, labels []string) error {
	if len(labels) == 0 {
		return nil
	}
	subject := layout.MessageSubject(q.Ref.Queue, labels)
	end := time.Now().Add(streams.HoldFor) // with the wait for others who ask, whose time ends sooner
	if err := q.labels.turn.Take(ctx); err != nil {
		return err
	}
	defer q.labels.turn.End()
	if _, ok := q.labels.known[subject]; ok {
		return nil
	}
	if q.labels.spare > 0 && time.Since(q.labels.asked) < labelsFresh {
		q.labels.spare--
		q.labels.known[subject] = struct{}{}
		return nil
	}
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	request := streams.JSON(map[string]string{"subjects_filter": layout.QueueSubjects(q.Ref.Queue)})
	info, err := s.StreamInfo(ctx, q.Ref.Queue, request)
	if err != nil {
		return ToError(err)
	}
	known := make(map[string]struct{}, len(info.State.Subjects)+1)
	for have := range info.State.Subjects {
		known[have] = struct{}{}
	}
	_, ok := known[subject]
	if !ok && len(known) >= layout.MaxLabelSets {
		return dms.Errorf(dms.BadLabel, "the queue holds messages with %d different sets of tags, which is the most it may", len(known))
	}
	known[subject] = struct{}{}
	q.labels.known, q.labels.asked, q.labels.spare = known, time.Now(), (layout.MaxLabelSets-len(known))/labelShares
	return nil
}

// CountLabelled counts the messages from the sequence on that the group's labels
// select. Subjects that demand a set of labels are disjoint, those of two sets are
// not, so "any of" is counted by inclusion and exclusion.
func (s *Project) CountLabelled(ctx context.Context, q *Queue, g layout.Group, from uint64) (uint64, error) {
	if g.Match == dms.AllLabels {
		return s.countAll(ctx, q, g.Labels, from)
	}
	var total int64
	for set := uint(1); set < 1<<len(g.Labels); set++ {
		var labels []string
		for i, l := range g.Labels {
			if set&(1<<i) != 0 {
				labels = append(labels, l)
			}
		}
		n, err := s.countAll(ctx, q, labels, from)
		if err != nil {
			return 0, err
		}
		if bits.OnesCount(set)%2 == 1 {
			total += int64(n)
		} else {
			total -= int64(n)
		}
	}
	return uint64(max(total, 0)), nil
}

func (s *Project) countAll(ctx context.Context, q *Queue, labels []string, from uint64) (total uint64, err error) {
	for _, filter := range layout.LabelSubjects(q.Ref.Queue, labels) {
		n, err := s.CountToEnd(ctx, layout.StreamName(q.Ref.Queue), filter, from)
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}
