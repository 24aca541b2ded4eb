package modeltest

import (
	"fmt"
	"slices"

	"dms/deploy/engine"
	"dms/mapping/domain"
	"dms/mapping/schema"
)

// Bounds: journal size and quota use follow the unsettled messages, not the traffic. Memory is a property of the whole process,
// so it has a test of its own.

const (
	// The journals of a project may take journalBase bytes, plus journalPerEntry for each unsettled message and for each
	// failed delivery, of which a group remembers up to rememberedFailures for a minute.
	journalBase        = 192 << 10
	journalPerEntry    = 1 << 10
	rememberedFailures = 10_000

	minQuota = 1 << 20
)

// streams returns the leader's state of each stream of the project.
func (s *service) streams() []engine.Replica {
	all, err := cluster.Replicas(s.base.project.ID)
	s.must(err)
	return slices.DeleteFunc(all, func(r engine.Replica) bool { return !r.Led })
}

func (s *service) unsettled() (n int) {
	for _, g := range s.groups() {
		n += len(g.unsettled)
	}
	return n
}

func (s *service) journalBytes() int {
	for _, r := range s.streams() {
		if r.Stream == schema.GroupsStream {
			return int(r.Bytes)
		}
	}
	return 0
}

func (s *service) checkJournal() {
	limit := journalBase + journalPerEntry*(s.unsettled()+min(s.failures, rememberedFailures))
	if size := s.journalBytes(); size > limit {
		s.violated(bounded, "the journals take %d bytes with %d unsettled messages, want at most %d", size, s.unsettled(), limit)
	}
}

// passThrough sends and consumes more bytes than the quota allows at once, past any held and failing messages.
func (s *service) passThrough(bytes int) {
	const size = 8 << 10
	s.wasTight = true
	s.setKeep(domain.KeepUnread)
	for sent := 0; sent < bytes; sent += domain.MaxBatch * size {
		batch := make([]*apiMessage, domain.MaxBatch)
		for i := range batch {
			batch[i] = s.message(good, "bulk", size)
		}
		s.send(batch...)
		for _, g := range s.work.groups {
			s.consumeGood(g, domain.MaxBatch)
		}
	}
}

// fillQuota stores messages in another queue and lowers the quota below their size. Both APIs must then reject sends.
func (s *service) fillQuota() {
	const parts = 8
	s.wasTight = true
	s.ballast = s.createQueue(s.unique("ballast"), false)
	s.base.quota.Store(2 * defaultQuota)
	for range parts {
		s.submit(s.ballast, &sendRequest{via: viaSQS, messages: []*apiMessage{s.message(good, "", minQuota/parts)}})
	}
	s.operation("lower the quota")
	s.base.quota.Store(minQuota)
	for _, c := range s.allClients() {
		s.eventually(bounded, func() string {
			if c.trySend(s.ballast, &sendRequest{messages: []*apiMessage{s.message(good, "", 0)}}) != nil {
				return fmt.Sprintf("%v accepts messages although the project is full", c)
			}
			return ""
		})
	}
}

func (s *service) freeQuota() {
	s.deleteQueue(s.ballast)
	s.ballast = nil
	s.base.quota.Store(defaultQuota)
}
