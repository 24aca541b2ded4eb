package accesskey

import (
	"net/netip"
	"strings"
	"sync"
	"time"

	"dms/tenancy/base/ratelimit"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	lockAfter = 5               // wrong signatures in a row
	lockFor   = 5 * time.Minute // after the last of them
	// maxSuspects limits memory, at about 200 bytes each. Unknown keys are not counted, so invented IDs cannot fill it.
	maxSuspects = 16_384
	maxHost     = 253 + len(":65535") // bytes of a host name with its port
)

// suspect is a key and a source address. Only the pair is locked, so an attacker cannot lock out an owner at another address.
type suspect struct{ key, source string }

// tries counts the wrong signatures of a suspect in a row.
type tries struct {
	wrong int
	last  time.Time
	// host is the host that all were signed for, or "". If a proxy replaced it, the secret is right, so only this host is locked.
	host string
	// right is the host of the last right signature. If a signature for this host is wrong, the secret is wrong.
	right string
}

// lockout locks keys after too many wrong signatures. It is safe for concurrent use.
type lockout struct {
	mu    sync.Mutex
	known *simplelru.LRU[suspect, *tries] // in the order of their last wrong signatures
}

func newLockout() *lockout {
	known, _ := simplelru.NewLRU[suspect, *tries](maxSuspects, nil) // the size is valid
	return &lockout{known: known}
}

// allow counts a signature for host, which may be "", and reports whether the request may pass. A right one resets the count. A locked
// suspect's requests are rejected and not counted.
func (l *lockout) allow(s suspect, host string, right bool, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(host) > maxHost {
		host = "" // no host has such a name
	}
	t, ok := l.known.Peek(s)
	if !ok || now.Sub(t.last) >= lockFor {
		if !right {
			s.key = strings.Clone(s.key) // so that the whole header does not stay in memory
			l.known.Add(s, &tries{wrong: 1, last: now, host: host})
		}
		return right
	}
	locked := t.wrong >= lockAfter
	switch {
	case locked && (t.host == "" || t.host == host):
		return false
	case right && locked: // only signatures for another host are rejected
	case right:
		t.wrong, t.host, t.right = 0, "", host
	default:
		if t.wrong == 0 && t.right != host {
			t.host = host
		} else if t.host != host {
			t.host = ""
		}
		t.wrong, t.last = t.wrong+1, now
		l.known.Get(s) // makes it the newest
	}
	return right
}

// sourceOf returns the part of an address that a caller cannot vary: the IPv4 address, or the IPv6 network.
func sourceOf(address string) string {
	ip, err := netip.ParseAddr(address)
	if err != nil {
		port, err := netip.ParseAddrPort(address)
		if err != nil {
			return address
		}
		ip = port.Addr()
	}
	return ratelimit.Source(ip.Unmap()).String()
}
