package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/stored"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"

	"github.com/nats-io/nats.go"
)

const (
	// A session expires when it was not used for DefaultIdle, and after DefaultTTL in any case.
	DefaultIdle = 30 * time.Minute
	DefaultTTL  = 12 * time.Hour

	openWithin = time.Minute
	// startWithin allows for the election of a leader.
	startWithin = 15 * time.Second
	// markTTL is how long the tombstone of an ended session lasts.
	markTTL = time.Minute
	// secretLength is the length of two rand.Text.
	secretLength = 52
)

type Options struct {
	// Conn is a connection to the service's own account. The store does not close it.
	Conn *nats.Conn
	// Sealing are the keys that seal stored tokens: the first one seals, all can open.
	Sealing []seal.Key
	Idle    time.Duration    // 0 means DefaultIdle
	TTL     time.Duration    // 0 means DefaultTTL
	Now     func() time.Time // nil means time.Now
}

// Store keeps sessions. It is safe for concurrent use, and need not be closed.
type Store struct {
	bucket    *kv.Bucket
	boxes     *seal.Sealer
	idle, ttl time.Duration
	now       func() time.Time

	// turns admits one sign-in of a project at a time, so that concurrent ones neither compete for the index nor exceed the limits.
	turns jsclient.Turns[tenancy.ProjectID]

	mu     sync.Mutex
	seen   map[string]readSession // by record key
	pruned time.Time              // when seen was last cleared of stale sessions
}

// Open opens the bucket, and creates it if there is none. It tries until ctx ends, for a minute at most.
func Open(ctx context.Context, o Options) (*Store, error) {
	if o.Conn == nil || o.Idle < 0 || o.TTL < 0 {
		return nil, errors.New("sessions require a connection and non-negative timeouts")
	}
	boxes, err := seal.New(o.Sealing)
	if err != nil {
		return nil, fmt.Errorf("sessions: %w", err)
	}
	s := &Store{
		boxes: boxes, idle: cmp.Or(o.Idle, DefaultIdle), ttl: cmp.Or(o.TTL, DefaultTTL), now: o.Now,
		seen: make(map[string]readSession),
	}
	if s.now == nil {
		s.now = time.Now
	}
	ctx, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	s.bucket, err = kv.Open(ctx, o.Conn, kv.Config{
		Name: "sessions", Description: "who has signed in to the console", Expiring: true,
	})
	if err != nil {
		return nil, fmt.Errorf("open sessions: %w", err)
	}
	return s, nil
}

// Idle returns when the session expires if it stays unused.
func (s *Store) Idle(one tenancy.Session) time.Time { return one.Used.Add(s.idle) }

// End returns when the session expires even if it is used.
func (s *Store) End(one tenancy.Session) time.Time { return one.Started.Add(s.ttl) }

func (s *Store) ends(one tenancy.Session) time.Time {
	if idle := s.Idle(one); idle.Before(s.End(one)) {
		return idle
	}
	return s.End(one)
}

// Start stores a new session and returns its secret. Above a limit of the owner or project, it ends other sessions of theirs.
func (s *Store) Start(ctx context.Context, one tenancy.Session) (secret string, err error) {
	end, err := s.turns.Take(ctx, one.Project)
	if err != nil {
		return "", unavailable("start session", err)
	}
	defer end()
	one.Started = s.now().UTC()
	one.Used = one.Started
	secret = rand.Text() + rand.Text()
	key := keyOf(secret)
	// Store the session first: other nodes remove index entries without one. A client cannot evade the charge by disconnecting.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), startWithin)
	defer cancel()
	written, err := s.write(ctx, key, record{Session: one}, 0)
	if err == nil {
		err = s.charge(ctx, key, one, len(written.Value))
	}
	if err != nil {
		return "", unavailable("start session", err)
	}
	return secret, nil
}

// keyOf returns the key of the record. The time of a look-up may reveal something about this hash, but that does not lead to the secret.
func keyOf(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return "s." + hex.EncodeToString(sum[:])
}

// record is a session as it is sealed and stored.
type record struct {
	tenancy.Session
	stored.UnknownFields
}

type plainRecord record

func (r *record) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainRecord)(r)) }
func (r record) MarshalJSON() ([]byte, error)  { return stored.Write(plainRecord(r)) }

func (s *Store) write(ctx context.Context, key string, one record, at uint64) (kv.Record, error) {
	plain, err := json.Marshal(one)
	if err != nil {
		return kv.Record{}, err
	}
	// JetStream counts the TTL of a record in whole seconds.
	ttl := max(s.ends(one.Session).Sub(s.now()), time.Second).Round(time.Second) + time.Second
	return s.bucket.Write(ctx, key, s.boxes.Append(nil, plain, []byte(key)), at, ttl)
}

// read returns the session and its record, or tenancy.ErrNoSession if there is none or it has ended.
func (s *Store) read(ctx context.Context, key string) (record, kv.Record, error) {
	i, err := s.bucket.Get(ctx, key)
	if err != nil {
		return record{}, i, err
	}
	if i.Value == nil {
		return record{}, i, tenancy.ErrNoSession
	}
	var one record
	plain, err := s.boxes.Open(i.Value, []byte(key))
	if err == nil {
		err = json.Unmarshal(plain, &one)
	}
	if err != nil {
		return one, i, fmt.Errorf("%w: %w", tenancy.ErrNoSession, err)
	}
	if !s.now().Before(s.ends(one.Session)) {
		return one, i, tenancy.ErrNoSession
	}
	return one, i, nil
}

// Change replaces the session by the one that f returns. f may be called several times. An error of f aborts the change.
func (s *Store) Change(ctx context.Context, secret string, f func(tenancy.Session) (tenancy.Session, error)) (tenancy.Session, error) {
	key := keyOf(secret)
	for {
		one, old, err := s.read(ctx, key)
		if err != nil {
			return tenancy.Session{}, unavailable("change session", err)
		}
		if one.Session, err = f(one.Session); err != nil {
			return tenancy.Session{}, err
		}
		written, err := s.write(ctx, key, one, old.Revision)
		if err == nil {
			s.remember(key, one.Session)
			if size := len(written.Value); kibOf(size) > kibOf(len(old.Value)) {
				_ = s.charge(ctx, key, one.Session, size) // the new tokens are stored, so the change has succeeded
			}
			return one.Session, nil
		}
		if !errors.Is(err, kv.ErrConflict) || ctx.Err() != nil {
			return tenancy.Session{}, unavailable("change session", err)
		}
	}
}

// Stop ends the session. It is no error if it has ended before. Other nodes notice after freshFor.
func (s *Store) Stop(ctx context.Context, secret string) error {
	key := keyOf(secret)
	one, _, unread := s.read(ctx, key)
	if err := s.remove(ctx, key); err != nil {
		return unavailable("end session", err)
	}
	if unread == nil {
		_ = s.release(ctx, key, one.Project) // a later sign-in also finds that the session has ended
	}
	return nil
}

func (s *Store) remove(ctx context.Context, key string) error {
	s.forget(key)
	defer s.forget(key)
	_, err := s.bucket.Overwrite(ctx, key, nil, markTTL)
	return err
}

// Once reports whether no node has called it with this name before, within ttl.
func (s *Store) Once(ctx context.Context, name string, ttl time.Duration) (first bool, err error) {
	sum := sha256.Sum256([]byte(name))
	// The value is random, so that Write can tell the record of another node from its own.
	_, err = s.bucket.Write(ctx, "o."+hex.EncodeToString(sum[:]), []byte(rand.Text()), 0, ttl)
	switch {
	case err == nil:
		return true, nil
	case errors.Is(err, kv.ErrConflict):
		return false, nil
	}
	return false, unavailable("use once", err)
}

// unavailable marks an error as one that a later attempt may not have.
func unavailable(what string, err error) error {
	if errors.Is(err, tenancy.ErrNoSession) {
		return err
	}
	return fmt.Errorf("%s: %w: %w", what, tenancy.ErrUnavailable, err)
}
