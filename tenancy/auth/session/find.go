package session

import (
	"context"
	"errors"
	"maps"
	"time"

	"dms/tenancy"
)

const (
	// freshFor is how long a node caches a session, because a page sends many requests at once. A session that another node has ended works
	// here for that long.
	freshFor = 2 * time.Second
	// staleFor is the same while the bucket has no leader. An election takes 4 to 9 seconds.
	staleFor = 20 * time.Second
	// findWithin is how long a node tries to read a session before it uses one that is older than freshFor.
	findWithin = time.Second
	// The time of the last use is stored every useEvery. That may take useWithin; if it fails, the next use tries again.
	useEvery  = time.Minute
	useWithin = time.Second
	// maxSeen limits the sessions that a node caches.
	maxSeen = 10_000
)

type readSession struct {
	session tenancy.Session
	at      time.Time
}

// Find returns the session with the secret, tenancy.ErrNoSession, or an error that wraps tenancy.ErrUnavailable.
func (s *Store) Find(ctx context.Context, secret string) (tenancy.Session, error) {
	if len(secret) != secretLength {
		return tenancy.Session{}, tenancy.ErrNoSession
	}
	key := keyOf(secret)
	s.mu.Lock()
	seen, known := s.seen[key]
	s.mu.Unlock()
	now := s.now()
	if known && now.Before(s.ends(seen.session)) && now.Sub(seen.at) < freshFor {
		return seen.session, nil
	}
	asked := ctx
	if known && now.Sub(seen.at) < staleFor {
		var cancel context.CancelFunc
		asked, cancel = context.WithTimeout(ctx, findWithin)
		defer cancel()
	}
	one, _, err := s.read(asked, key)
	switch {
	case err == nil:
		s.remember(key, one.Session)
		return one.Session, nil
	case errors.Is(err, tenancy.ErrNoSession):
		s.forget(key)
		return tenancy.Session{}, err
	case asked != ctx && ctx.Err() == nil && now.Before(s.ends(seen.session)):
		return seen.session, nil
	}
	return tenancy.Session{}, unavailable("find session", err)
}

// Use keeps a session from Find alive. It stores the time about once a minute, and ignores errors, because a later use retries.
func (s *Store) Use(ctx context.Context, secret string, one tenancy.Session) {
	now := s.now()
	every := min(useEvery, s.idle/4)
	if now.Sub(one.Used) < every || !s.fresh(keyOf(secret), now) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, useWithin)
	defer cancel()
	_, _ = s.Change(ctx, secret, func(there tenancy.Session) (tenancy.Session, error) {
		if now.Sub(there.Used) < every {
			return there, errUsed // another node has noted it
		}
		there.Used = now.UTC()
		return there, nil
	})
}

var errUsed = errors.New("its use has been noted")

// fresh reports whether the session was read just now, so the bucket has a leader.
func (s *Store) fresh(key string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Sub(s.seen[key].at) < freshFor
}

func (s *Store) remember(key string, one tenancy.Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	if now.Sub(s.pruned) > freshFor {
		s.pruned = now
		maps.DeleteFunc(s.seen, func(_ string, old readSession) bool { return now.Sub(old.at) > staleFor })
	}
	if _, known := s.seen[key]; !known && len(s.seen) >= maxSeen {
		return // then this session is read for each request
	}
	s.seen[key] = readSession{one, now}
}

func (s *Store) forget(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.seen, key)
}
