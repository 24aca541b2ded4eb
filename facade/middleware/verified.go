package middleware

import (
	"container/list"
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"dms/tenancy"
)

const (
	// verifiedFor covers clients that sign in once an hour.
	verifiedFor = 2 * time.Hour
	// maxVerified limits the entries, of about 150 bytes each. The project with the most loses its oldest.
	maxVerified = 1 << 15
	// maxClientFailures is the number of consecutive failures that end a client's exemption. As many lock an access key.
	maxClientFailures = 5
)

// verifiedClients records which credentials were recently verified from which address. Such a client is exempt from the failure
// limit of its address. It is not a cache of results: every request is still verified.
type verifiedClients struct {
	seed maphash.Seed

	mu        sync.Mutex
	byKey     map[uint64]*list.Element
	byProject map[tenancy.ProjectID]*list.List // of *verifiedClient, least recently verified first
}

type verifiedClient struct {
	key      uint64
	project  tenancy.ProjectID
	verified time.Time
	failures int
}

func newVerifiedClients() *verifiedClients {
	return &verifiedClients{seed: maphash.MakeSeed(), byKey: make(map[uint64]*list.Element), byProject: make(map[tenancy.ProjectID]*list.List)}
}

// key hashes a client, so that no secret is kept.
func (v *verifiedClients) key(source netip.Prefix, c Credential) uint64 {
	type client struct {
		address    [16]byte
		credential Credential
	}
	return maphash.Comparable(v.seed, client{source.Addr().As16(), c})
}

// add records a verified credential.
func (v *verifiedClients) add(source netip.Prefix, c Credential, project tenancy.ProjectID, now time.Time) {
	if c == (Credential{}) || !v.put(v.key(source, c), project, now) {
		return
	}
	if subject := c.subject(); subject != (Credential{}) {
		v.put(v.key(source, subject), project, now)
		v.record(source, subject, true)
	}
}

// put adds an entry, or renews it at most once a minute. It reports whether it did either.
func (v *verifiedClients) put(key uint64, project tenancy.ProjectID, now time.Time) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if e := v.byKey[key]; e != nil {
		client := e.Value.(*verifiedClient)
		v.byProject[client.project].MoveToBack(e)
		if now.Sub(client.verified) < time.Minute {
			return false
		}
		client.verified = now
		return true
	}
	if len(v.byKey) >= maxVerified {
		v.evict()
	}
	if v.byProject[project] == nil {
		v.byProject[project] = list.New()
	}
	v.byKey[key] = v.byProject[project].PushBack(&verifiedClient{key: key, project: project, verified: now})
	return true
}

func (v *verifiedClients) evict() {
	var largest *list.List
	for _, clients := range v.byProject {
		if largest == nil || clients.Len() > largest.Len() {
			largest = clients
		}
	}
	oldest := largest.Remove(largest.Front()).(*verifiedClient)
	delete(v.byKey, oldest.key)
	if largest.Len() == 0 {
		delete(v.byProject, oldest.project)
	}
}

// exempt reports whether a client was recently verified and has not kept failing since.
func (v *verifiedClients) exempt(source netip.Prefix, c Credential, now time.Time) (exempt bool) {
	v.with(source, c, func(client *verifiedClient) {
		exempt = now.Sub(client.verified) < verifiedFor && client.failures < maxClientFailures
	})
	return exempt
}

// record counts the result of a request.
func (v *verifiedClients) record(source netip.Prefix, c Credential, accepted bool) {
	v.with(source, c, func(client *verifiedClient) {
		if client.failures++; accepted {
			client.failures = 0
		}
	})
}

// with calls f under the lock with the entry of a credential, or else with that of its subject.
func (v *verifiedClients) with(source netip.Prefix, c Credential, f func(*verifiedClient)) {
	visit := func(c Credential) (found bool) {
		key := v.key(source, c)
		v.mu.Lock()
		defer v.mu.Unlock()
		e, found := v.byKey[key]
		if found {
			f(e.Value.(*verifiedClient))
		}
		return found
	}
	if !visit(c) {
		visit(c.subject())
	}
}
