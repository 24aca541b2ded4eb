package oidc

import (
	"cmp"
	"crypto/sha256"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"dms/tenancy"
)

const (
	maxRemembered = 4 << 20 // bytes of one generation, roughly
	grantSize     = 128     // bytes for each project of an identity, roughly
)

// tokenDigest hashes a token and how it was presented. Only the holder can compute it, so comparisons need not be constant-time.
type tokenDigest [sha256.Size]byte

func digest(p presented) tokenDigest {
	if len(p.raw) > maxToken {
		return tokenDigest{} // never cached
	}
	h := sha256.New()
	h.Write(strconv.AppendBool(nil, p.exchange))
	h.Write(append(strconv.AppendInt(nil, int64(len(p.userInfo)), 10), ' '))
	h.Write([]byte(p.userInfo))
	h.Write([]byte(p.raw))
	return tokenDigest(h.Sum(nil))
}

type verified struct {
	identity tenancy.Identity
	expires  time.Time
	key      keyName // that has signed it
	size     int     // bytes, roughly
}

// memory caches verified tokens in two generations: a full young one replaces the old one, and a used token moves to the young one. The
// caller checks whether a cached token is still valid. The zero value is empty.
type memory struct {
	mu         sync.Mutex
	young, old map[tokenDigest]verified
	size       int // of young
	limit      int // maxRemembered if 0

	recalled, verified atomic.Int64 // number of tokens since the start
}

func (m *memory) get(d tokenDigest) (verified, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if t, ok := m.young[d]; ok {
		return t, true
	}
	t, ok := m.old[d]
	if ok {
		m.add(d, t)
	}
	return t, ok
}

func (m *memory) put(d tokenDigest, t verified) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(d, t)
}

// add puts a token into the young generation. The caller holds mu.
func (m *memory) add(d tokenDigest, t verified) {
	if m.young == nil || m.size+t.size > cmp.Or(m.limit, maxRemembered) {
		m.young, m.old, m.size = make(map[tokenDigest]verified), m.young, 0
	}
	m.young[d] = t
	m.size += t.size
}
