package scrub

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"
)

const (
	// rebuildLimit is how long one repair may take. All others wait for it.
	rebuildLimit = 10 * time.Minute
	checkEvery   = 500 * time.Millisecond
	// stepLimit is how long another replica may take to become the leader.
	stepLimit = 20 * time.Second
	// maxRebuilds is how often one stream is rebuilt by one process. If it differs even then, the cause is not disk corruption.
	maxRebuilds = 5
)

// repairAll rebuilds the corrupt replicas, one after the other.
func (s *Scrubber) repairAll(ctx context.Context) {
	for _, f := range s.Findings() {
		if ctx.Err() != nil || f.State == Repaired || s.rebuilds[f.Key] >= maxRebuilds && !s.removed[f.Key] {
			continue
		}
		began, reached := time.Now(), s.reached(f.Key)
		err := s.repair(ctx, f.Key)
		switch {
		case err == nil:
			s.o.Log.Warn("replica rebuilt from its peers", "stream", f.Key.Stream, "took", time.Since(began))
			s.finish(f.Key)
		case errors.Is(err, errGone):
			s.finish(f.Key)
		case s.reached(f.Key) > reached:
			s.o.Log.Info("replica is still being rebuilt", "stream", f.Key.Stream, "progress", err)
			s.mark(f.Key, Repairing)
		case ctx.Err() == nil:
			s.o.Log.LogAttrs(ctx, slog.LevelError, "corrupt replica is not rebuilt yet", slog.String("stream", f.Key.Stream), slog.Any("err", err))
			s.mark(f.Key, Failed)
		}
	}
}

// reached returns the last sequence of a replica that is being rebuilt, or 0.
func (s *Scrubber) reached(k Key) uint64 {
	if !s.removed[k] {
		return 0
	}
	all, _ := s.o.Replicas() // a server that is down makes no progress
	if i := slices.IndexFunc(all, func(r Replica) bool { return r.Key == k }); i >= 0 && all[i].holes() == 0 {
		return all[i].Last
	}
	return 0
}

// finish closes the finding of a replica that was rebuilt or deleted.
func (s *Scrubber) finish(k Key) {
	if s.o.Discard != nil {
		if err := s.o.Discard(k); err != nil {
			s.o.Log.Warn("failed to delete a quarantined replica", "stream", k.Stream, "err", err)
		}
	}
	s.mark(k, Repaired)
	delete(s.removed, k)
}

func (s *Scrubber) mark(k Key, state string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.findings {
		if f := &s.findings[i]; f.Key == k && f.State != Repaired {
			f.State = state
			if state == Repaired {
				s.counts.Repaired++
				delete(s.sums, k)
			}
		}
	}
}

var (
	errGone    = errors.New("the stream was deleted")
	errAbsent  = errors.New("this node currently has no replica of the stream")
	errHealthy = errors.New("a rebuild needs two healthy replicas")
)

// repair rebuilds a replica that does not lead, if both others are sound, and waits without a limit until it has caught up. It removes the
// files only once for each finding.
func (s *Scrubber) repair(ctx context.Context, k Key) error {
	if s.removed[k] {
		ctx, cancel := context.WithTimeout(ctx, stepLimit)
		defer cancel()
		return s.awaitEqual(ctx, k)
	}
	ctx, cancel := context.WithTimeout(ctx, rebuildLimit)
	defer cancel()
	return s.o.Rebuild(ctx, k, func(ctx context.Context) error {
		if _, err := s.follows(ctx, k); err != nil {
			return err
		}
		if err := s.awaitSound(ctx, k); err != nil {
			return err
		}
		s.mark(k, Repairing)
		return nil
	}, func(ctx context.Context) error {
		s.rebuilds[k]++
		s.removed[k] = true
		return s.awaitEqual(ctx, k)
	})
}

// until calls f until it succeeds or returns errGone.
func until(ctx context.Context, f func() error) error {
	for {
		err := f()
		if err == nil || errors.Is(err, errGone) {
			return err
		}
		if sleep(ctx, checkEvery) != nil {
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

func (s *Scrubber) awaitEqual(ctx context.Context, k Key) error {
	return until(ctx, func() error { return s.equal(ctx, k) })
}

// awaitSound waits until both others are intact, and each has all that either had a moment before. Every confirmed message is on two of
// three replicas, so it is then on both, and this replica is not needed.
func (s *Scrubber) awaitSound(ctx context.Context, k Key) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	before, err := s.theirs(ctx, k)
	if err != nil {
		return err
	}
	return until(ctx, func() error {
		own, err := s.own(ctx, k)
		if err != nil {
			return err
		}
		now, err := s.theirs(ctx, k)
		if err != nil {
			return err
		}
		err = sound(own, before, now, time.Now(), s.o.Slack)
		before = now
		return err
	})
}

// theirs returns the other replicas, if all of them are trusted.
func (s *Scrubber) theirs(ctx context.Context, k Key) ([]Replica, error) {
	others, err := s.others(ctx, nil)
	if err != nil && !errors.Is(err, errSilent) {
		return nil, err
	}
	theirs := trustedReplicas(others)[k]
	if len(theirs) != otherReplicas {
		return nil, errors.Join(fmt.Errorf("%w: a peer's replica is missing or suspect", errHealthy), err)
	}
	return theirs, nil
}

// sound returns why a replica cannot be rebuilt from the others, given their earlier and current replicas, or nil.
func sound(own Replica, before, now []Replica, at time.Time, slack time.Duration) error {
	var last uint64
	for _, r := range before {
		last = max(last, r.Last)
	}
	leads := 0
	for i, r := range now {
		r.Whole, r.Keep = own.Whole, own.Keep
		for j, o := range now {
			switch {
			case i == j:
			case r.Whole && r.lacksFront(o, at, slack):
				return fmt.Errorf("%w: one begins at message %d, another at %d", errHealthy, r.First, o.First)
			case r.First == o.First && r.Last == o.Last && r.Messages != o.Messages:
				return fmt.Errorf("%w: one has %d messages, another %d", errHealthy, r.Messages, o.Messages)
			}
		}
		switch {
		case r.Created != own.Created:
			return fmt.Errorf("%w: the stream was recreated", errHealthy)
		case r.Whole && r.holes() > 0:
			return fmt.Errorf("%w: one lacks %d messages", errHealthy, r.holes())
		case r.Last < last:
			return fmt.Errorf("%w: one has only reached message %d of %d", errHealthy, r.Last, last)
		}
		if r.Led {
			leads++
		}
	}
	if leads != 1 {
		return fmt.Errorf("%w: %d of them lead", errHealthy, leads)
	}
	return nil
}

// follows waits until another replica leads, and returns this one.
func (s *Scrubber) follows(ctx context.Context, k Key) (Replica, error) {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	for {
		s.stepDown(k)
		own, err := s.own(ctx, k)
		if err != nil || !own.Led {
			return own, err
		}
		if err := sleep(ctx, checkEvery); err != nil {
			return own, fmt.Errorf("no other replica became leader: %w", err)
		}
	}
}

// own returns this node's replica, errGone if no node has one, or errAbsent if only this node lacks it (at a start, or once removed).
func (s *Scrubber) own(ctx context.Context, k Key) (Replica, error) {
	all, err := s.o.Replicas()
	if err != nil {
		return Replica{}, err
	}
	for _, r := range all {
		if r.Key == k {
			return r, nil
		}
	}
	others, err := s.others(ctx, nil)
	if err != nil {
		return Replica{}, err
	}
	for _, w := range others {
		if slices.ContainsFunc(w.Replicas, func(r Replica) bool { return r.Key == k }) {
			return Replica{}, errAbsent
		}
	}
	return Replica{}, errGone
}

// equal returns an error if the replica lacks messages that the others had a moment before.
func (s *Scrubber) equal(ctx context.Context, k Key) error {
	theirs, err := s.theirs(ctx, k)
	own, absent := s.own(ctx, k)
	switch {
	case errors.Is(absent, errGone) || err == nil && absent != nil:
		return absent
	case err != nil:
		return err
	}
	for _, o := range theirs {
		if own.Last < o.Last || own.First > o.First && own.Messages < o.Messages {
			return fmt.Errorf("the replica has messages %d to %d, another has %d to %d", own.First, own.Last, o.First, o.Last)
		}
	}
	if own.Whole && own.holes() > 0 {
		return fmt.Errorf("the replica lacks %d messages", own.holes())
	}
	return nil
}
