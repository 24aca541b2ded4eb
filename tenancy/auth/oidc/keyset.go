package oidc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/tick"

	jose "github.com/go-jose/go-jose/v4"
)

// Unauthenticated callers can send any key name. These limits keep them from causing a fetch for each token.
const (
	fetchPause   = 30 * time.Second // least time between two fetches
	firstPause   = 2 * time.Second  // the same before the first fetch has succeeded
	fetchTimeout = 5 * time.Second  // of one fetch, discovery included
	refreshEvery = 10 * time.Minute // in the background
	retryEvery   = time.Minute      // in the background, after a failure
	missingFor   = time.Minute      // how long a missing key name causes no further fetch
	maxMissing   = 1000             // cached key names that were not found
)

// keySet has one provider's keys. Unlike go-oidc's, which fetches for each unknown name and never evicts, it evicts a withdrawn key within
// refreshEvery. While the provider is down, it uses the old keys for up to stale.
type keySet struct {
	issuer string
	client *http.Client
	read   func() ([]byte, error) // if set, returns the keys in place of the provider
	stale  time.Duration          // how long old keys are used when no new ones can be fetched
	now    func() time.Time
	log    *slog.Logger

	// ttl is the context of all fetches, and running counts them.
	ttl     context.Context
	end     context.CancelCauseFunc
	running sync.WaitGroup

	mu      sync.Mutex
	closed  bool
	keys    []providerKey
	fetched time.Time            // when the last fetch succeeded; zero if none has
	tried   time.Time            // when the last fetch began
	failure error                // of the last fetch, which was logged; nil if it succeeded
	waiting chan struct{}        // closed at the end of the running fetch; nil if none is running
	missing map[string]time.Time // names that were not found, and when
}

func newKeySet(o Options) *keySet {
	ttl, end := context.WithCancelCause(context.Background())
	return &keySet{
		issuer: o.Issuer, client: guardedClient(o.Client), read: o.ReadKeys, stale: o.StaleKeys, now: o.Now,
		log: o.Log.With("component", "oidc", "provider", o.ID), ttl: ttl, end: end, missing: make(map[string]time.Time),
	}
}

func (k *keySet) close() {
	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()
	k.end(errors.New("verifier is closed"))
	k.running.Wait()
	k.client.CloseIdleConnections()
}

// tokenSignature checks the signature of one token for go-oidc. It keeps the details that go-oidc does not return.
type tokenSignature struct {
	keys        *keySet
	header      header
	key         keyName // that has signed the token
	unavailable error   // why there were no keys to check it
}

func (s *tokenSignature) VerifySignature(ctx context.Context, raw string) ([]byte, error) {
	jws, err := jose.ParseSignedCompact(raw, []jose.SignatureAlgorithm{jose.SignatureAlgorithm(s.header.Algorithm)})
	if err != nil {
		return nil, err
	}
	key, err := s.keys.find(ctx, s.header)
	if err != nil {
		if errors.Is(err, tenancy.ErrUnavailable) {
			s.unavailable = err
		}
		return nil, err
	}
	s.key = key.name
	return jws.Verify(key.Key)
}

// find returns the key that the header names. If there is no such key, it fetches the keys, unless that was done a moment ago.
func (k *keySet) find(ctx context.Context, h header) (providerKey, error) {
	keys, wait := k.current(false)
	key, err := choose(keys, h)
	if err == nil || len(keys) > 0 && (h.KeyID == "" || k.isMissing(h.KeyID)) {
		return key, err
	}
	if wait == nil {
		_, wait = k.current(true)
	}
	if wait != nil {
		ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
		defer cancel()
		select {
		case <-wait:
		case <-ctx.Done():
			return providerKey{}, fmt.Errorf("%w: keys of the identity provider: %w", tenancy.ErrUnavailable, ctx.Err())
		}
	}
	keys, _ = k.current(false)
	if len(keys) == 0 {
		return providerKey{}, fmt.Errorf("%w: no keys of the identity provider", tenancy.ErrUnavailable)
	}
	key, err = choose(keys, h)
	if err != nil && wait != nil {
		k.recordMissing(h.KeyID)
	}
	return key, err
}

// current returns the keys, and a channel that closes when the fetch ends. Old or missing keys start a fetch, unless one just ran.
func (k *keySet) current(missing bool) ([]providerKey, <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.now()
	age := now.Sub(k.fetched)
	had := !k.fetched.IsZero()
	if had && age > k.stale && k.keys != nil {
		k.keys = nil
		k.log.LogAttrs(k.ttl, slog.LevelError, "cached identity provider keys expired; its tokens cannot be verified", slog.Duration("age", age))
	}
	pause := firstPause
	if had {
		pause = fetchPause
	}
	wanted := missing || had && age > refreshEvery
	if wanted && !k.closed && k.waiting == nil && (k.tried.IsZero() || now.Sub(k.tried) >= pause) {
		k.tried = now
		done := make(chan struct{})
		k.waiting = done
		k.running.Go(func() { k.fetch(done) })
	}
	return k.keys, k.waiting
}

// holds reports whether the provider still has the key. It also refreshes old keys, as a cached token causes no other call.
func (k *keySet) holds(name keyName) bool {
	keys, _ := k.current(false)
	return slices.ContainsFunc(keys, func(key providerKey) bool { return key.name == name })
}

func (k *keySet) fetch(done chan struct{}) {
	ctx, cancel := context.WithTimeout(k.ttl, fetchTimeout)
	defer cancel()
	keys, err := k.load(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	defer close(done)
	k.waiting = nil
	if err != nil {
		if k.failure == nil && k.ttl.Err() == nil { // logged once for each outage
			k.log.LogAttrs(ctx, slog.LevelWarn, "failed to fetch identity provider keys", slog.Any("error", err))
		}
		k.failure = err
		return
	}
	if k.failure != nil {
		k.log.LogAttrs(ctx, slog.LevelInfo, "identity provider keys are available again")
	}
	k.failure = nil
	if k.fetched.IsZero() {
		k.running.Go(k.refresh) // until close
	}
	k.keys, k.fetched = keys, k.now()
}

func (k *keySet) load(ctx context.Context) ([]providerKey, error) {
	if k.read == nil {
		return fetchKeys(ctx, k.client, k.issuer)
	}
	text, err := k.read()
	if err != nil {
		return nil, err
	}
	return readKeys(text)
}

func (k *keySet) lastFailure() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.failure
}

// refresh fetches the keys regularly, so that a withdrawn key is evicted even if no client sends tokens.
func (k *keySet) refresh() {
	for next := refreshEvery; tick.Sleep(k.ttl, next); {
		if _, wait := k.current(true); wait != nil {
			<-wait // ends with k.ttl, or after fetchTimeout
		}
		if next = refreshEvery; k.lastFailure() != nil {
			next = retryEvery
		}
	}
}

// isMissing reports whether a fetch did not find the name a short time ago.
func (k *keySet) isMissing(kid string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	since, ok := k.missing[kid]
	return ok && k.now().Sub(since) < missingFor
}

// recordMissing records that the last fetch did not find the name, if that fetch succeeded.
func (k *keySet) recordMissing(kid string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.failure != nil {
		return
	}
	if len(k.missing) >= maxMissing {
		clear(k.missing) // costs one more fetch, and fetches have pauses
	}
	k.missing[kid] = k.now()
}
