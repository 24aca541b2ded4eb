package keystore

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// The bucket has no total size, so that no number of full projects affects another. These limits bound each project.
const (
	maxRevocations = 5_000
	// A caller with fewer than fewRevocations may exceed the share by revocationReserve, so that one user cannot block the others.
	revocationReserve = 1_000
	fewRevocations    = 100
	// maxTombstones is enforced when a key is created, because a deletion must not fail.
	maxTombstones = 5_000
)

// share names a set of records that are counted together.
type share struct {
	kind    string
	project tenancy.ProjectID
	caller  string // empty for the whole project
}

// ledger counts the revocations and tombstones of each project for as long as the bucket stores them.
type ledger struct {
	charges map[string]charge // by record key
	counts  map[share]int
}

type charge struct {
	share
	expires time.Time
}

func newLedger() ledger {
	return ledger{charges: make(map[string]charge), counts: make(map[share]int)}
}

// charge counts a record once. Records of earlier versions name no project, and count against none.
func (l ledger) charge(key string, c charge) {
	l.release(key)
	if c.project != "" {
		l.charges[key] = c
		l.add(c.share, 1)
	}
}

func (l ledger) release(key string) {
	if c, ok := l.charges[key]; ok {
		delete(l.charges, key)
		l.add(c.share, -1)
	}
}

func (l ledger) add(s share, n int) {
	if l.counts[s] += n; l.counts[s] == 0 {
		delete(l.counts, s)
	}
	if s.caller != "" {
		l.add(share{kind: s.kind, project: s.project}, n)
	}
}

func (l ledger) prune(now time.Time) {
	for key, c := range l.charges {
		if now.After(c.expires) {
			l.release(key)
		}
	}
}

// chargeMemory replaces each project's charge for its part of the mirror with a new estimate. The caller holds s.mu.
func (s *Store) chargeMemory() {
	const perRecord, perKeyByte = 512, 4
	held := make(map[tenancy.ProjectID]int64)
	for _, c := range s.mirror.ledger.charges {
		held[c.project] += perRecord
	}
	for _, e := range s.mirror.keys {
		if e.rec != nil {
			held[e.rec.Project] += perKeyByte * e.size
		}
	}
	for project, bytes := range held {
		s.opts.Memory.Account(project).Add(tenancy.MemoryStorage, bytes)
	}
	for project, bytes := range s.charged {
		s.opts.Memory.Account(project).Add(tenancy.MemoryStorage, -bytes)
	}
	s.charged = held
}

func callerOf(id tenancy.Identity) string { return id.Issuer + " " + id.Subject }

// payersOf returns the projects that a revocation may count against. Tokens without a project share the service's own allowance.
func payersOf(tokenID string, by tenancy.Identity) []tenancy.ProjectID {
	projects := slices.AppendSeq(slices.Collect(maps.Keys(by.Grants)), maps.Keys(by.Offers))
	if i := slices.IndexFunc(projects, func(p tenancy.ProjectID) bool { return p.OwnsTemporaryKey(tokenID) }); i >= 0 {
		return projects[i : i+1]
	}
	if len(projects) == 0 {
		return []tenancy.ProjectID{tenancy.Control}
	}
	return projects
}

// admitRevocation returns the payer with the most room, or an error if its share is full.
func (s *Store) admitRevocation(tokenID string, by tenancy.Identity) (tenancy.ProjectID, error) {
	payers := payersOf(tokenID, by)
	s.mu.RLock()
	defer s.mu.RUnlock()
	counts := s.mirror.ledger.counts
	used := func(p tenancy.ProjectID) int { return counts[share{kind: kindRevoked, project: p}] }
	project := slices.MinFunc(payers, func(a, b tenancy.ProjectID) int { return cmp.Compare(used(a), used(b)) })
	limit := maxRevocations
	if counts[share{kindRevoked, project, callerOf(by)}] < fewRevocations {
		limit += revocationReserve
	}
	if used(project) < limit {
		return project, nil
	}
	return "", errcode.Errorf(errcode.TooManyRequests, "the project has reached its limit of %d revoked tokens; delete the access key to revoke all of its tokens, "+
		"or, for an identity provider's subject, ask an operator to reject it in claims.rules and to replace the sealing key", maxRevocations)
}

// admitTombstone returns an error if the project's share has no room for the deletion of another key.
func (s *Store) admitTombstone(project tenancy.ProjectID) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.mirror.ledger.counts[share{kind: kindKey, project: project}] < maxTombstones {
		return nil
	}
	return errcode.Errorf(errcode.TooManyRequests, "the project has deleted %d access keys within %.0f hours; rotate an existing key, or retry later",
		maxTombstones, markTTL.Hours())
}
