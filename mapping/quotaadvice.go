package mapping

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"dms/mapping/coordinator"
	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/textfile"
	"dms/tenancy/storage/jsclient"
)

const (
	// holderTTL is how long the largest queue is cached, unless storage is freed. Finding its slowest group costs a request per group.
	holderTTL     = 10 * time.Second
	holderTimeout = 2 * time.Second

	genericQuotaAdvice = "consume or purge messages, or ask the operator for a larger quota"
)

// spaceHolder describes which queue uses most of a project's storage, with advice on freeing the space.
type spaceHolder struct {
	queue  domain.QueueID // the queue mentioned in the advice text; empty if none is
	advice string
}

type cachedHolder struct {
	lock jsclient.Turn // guards the fields below
	spaceHolder
	found time.Time // when the search began
}

// announceFreeing makes rejected sends wait for the storage that the caller is about to free. The caller calls done afterwards.
func (b *Broker) announceFreeing(id tenancy.ProjectID) (done func()) {
	b.Node.Freeing.Announce(id)
	return func() { b.Node.Freeing.Announce(id) }
}

// quotaAdvice says how to free storage, and lists the largest queues that the caller may observe. The caller holds s.holder.lock.
func (s *session) quotaAdvice(ctx context.Context) string {
	caller, known := tenancy.FromContext(ctx)
	visible := func(id domain.QueueID) bool {
		return !known || caller.CanOnNamed(tenancy.Observe, s.store.ID, string(id), func() (name string) {
			if q, err := s.store.Queue(ctx, id); err == nil {
				name = q.Name
			}
			return name
		})
	}
	advice := s.holder.advice
	if advice == "" || !visible(s.holder.queue) {
		advice = genericQuotaAdvice
	}
	separator := "; the largest queues are "
	for _, stream := range s.store.Quota.LargestStreams() {
		if id, ok := schema.ParseStreamName(stream.Name); ok && visible(id) {
			if q, err := s.store.Queue(ctx, id); err == nil {
				advice += fmt.Sprintf("%s%q (%s)", separator, q.Name, textfile.FormatBytes(stream.Bytes))
				separator = ", "
			}
		}
	}
	return advice
}

func (s *session) findHolder(ctx context.Context) (spaceHolder, error) {
	largest := s.store.Quota.LargestStreams()
	if len(largest) == 0 {
		return spaceHolder{}, nil
	}
	stream := largest[0].Name
	if id, ok := schema.ParseStreamName(stream); ok {
		return s.queueHolder(ctx, id)
	}
	if stream == schema.CtlStream {
		return spaceHolder{}, nil
	}
	return s.sharedHolder(ctx, stream)
}

// queueHolder returns advice on freeing a queue's storage. If consumed messages are deleted, it names the group furthest behind.
func (s *session) queueHolder(ctx context.Context, id domain.QueueID) (spaceHolder, error) {
	q, r, err := s.store.QueueAndRecord(ctx, id)
	if err != nil {
		return spaceHolder{}, err
	}
	advice := "it keeps messages until they expire; purge it or shorten its retention period"
	if q.Trims.Load() {
		advice = "it has no consumer group; consume or purge its messages"
		lowest := uint64(math.MaxUint64)
		for _, g := range r.Groups {
			p, err := coordinator.Call(ctx, s.coordinators, q, coordinator.MethodProgress, coordinator.ProgressRequest{Group: g.ID, Kind: domain.Live})
			if err != nil {
				return spaceHolder{}, err
			}
			if settled := p.Floor + p.Done; settled < lowest {
				lowest = settled
				advice = fmt.Sprintf("its consumer group %q is furthest behind; consume or purge that group's messages, or delete the group", g.Name)
			}
		}
	}
	return spaceHolder{id, fmt.Sprintf("queue %q uses the most space and %s", q.Name, advice)}, nil
}

// sharedHolder returns advice on freeing a project-wide stream. It names the queue and group of the oldest message.
func (s *session) sharedHolder(ctx context.Context, stream string) (spaceHolder, error) {
	filter := ">"
	if stream == schema.DelayStream {
		filter = schema.AllDelayed
	}
	oldest, err := s.store.Account.Next(ctx, stream, filter, 1)
	if err != nil || oldest == nil {
		return spaceHolder{}, err
	}
	id := schema.QueueInSubject(oldest.Subject)
	if stream == schema.SpillStream {
		return s.queueHolder(ctx, id)
	}
	q, r, err := s.store.QueueAndRecord(ctx, id)
	if err != nil {
		return spaceHolder{}, err
	}
	kind, owner := "dead letters", fmt.Sprintf("queue %q", q.Name)
	if stream == schema.DelayStream {
		kind = "delayed messages"
	}
	for _, g := range r.Groups {
		if strings.Contains(oldest.Subject, schema.GroupToken(g.ID)) {
			owner += fmt.Sprintf(", consumer group %q", g.Name)
		}
	}
	return spaceHolder{id, fmt.Sprintf("%s use the most space and the oldest belong to %s; purge them", kind, owner)}, nil
}
