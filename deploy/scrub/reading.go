package scrub

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"
)

// compareEvery is how often earlier checksums are compared again. The other nodes read at other times.
const compareEvery = time.Hour

// read reads all files regularly, and compares their checksums with those of the others.
func (s *Scrubber) read(ctx context.Context) {
	reading := time.NewTimer(min(s.o.ReadEvery, firstReading))
	defer reading.Stop()
	comparing := time.NewTicker(min(s.o.ReadEvery, compareEvery))
	defer comparing.Stop()
	if err := s.readAtStart(ctx); err != nil && ctx.Err() == nil {
		s.o.Log.LogAttrs(ctx, slog.LevelWarn, "startup scrub failed to compare replicas", slog.Any("err", err))
	}
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case k := <-s.wants:
			err = s.readWanted(ctx, k)
		case stream := <-s.torn:
			err = s.examine(ctx, stream)
		case <-comparing.C:
			err = s.compareRead(ctx)
		case <-reading.C:
			err = s.readAll(ctx, loadCursor(s.o.CursorFile, s.o.Log))
			reading.Reset(s.o.ReadEvery)
		case <-s.reads:
			err = s.readAll(ctx, nil)
		}
		if err != nil && ctx.Err() == nil {
			s.o.Log.LogAttrs(ctx, slog.LevelWarn, "scrub failed to read or compare some files", slog.Any("err", err))
		}
	}
}

func (s *Scrubber) compareRead(ctx context.Context) error {
	own, err := s.o.Replicas()
	if err != nil {
		return err
	}
	return s.compareSums(ctx, own, s.background(ctx))
}

// background returns the throttle for a read that may take hours. Suspected streams do not wait for it.
func (s *Scrubber) background(ctx context.Context) *throttle {
	return &throttle{bytesPerSecond: s.o.BytesPerSecond, busy: s.o.Busy, yield: func() {
		var err error
		select {
		case k := <-s.wants:
			err = s.readWanted(ctx, k)
		case stream := <-s.torn:
			err = s.examine(ctx, stream)
		default:
		}
		if err != nil && ctx.Err() == nil {
			s.o.Log.LogAttrs(ctx, slog.LevelWarn, "scrub failed to read a suspected stream", slog.Any("err", err))
		}
	}}
}

// readAll reads all streams from the cursor on, or from the beginning if that is nil.
func (s *Scrubber) readAll(ctx context.Context, from *cursor) error {
	own, err := s.o.Replicas()
	if err != nil {
		return err
	}
	// New messages may not be in the files yet.
	if err := sleep(ctx, settle); err != nil {
		return err
	}
	there := make(map[Key]bool)
	var failed error
	if !s.o.Unreadable {
		resumable := s.background(ctx)
		resumable.cursor = from
		_, failed = s.sumUpEach(ctx, from.remaining(own), resumable, func(Replica, string) error { from.hold(); return nil })
		if ctx.Err() != nil {
			from.save()
			return context.Cause(ctx)
		}
		from.reset()
		for _, r := range own {
			there[r.Key] = true
		}
	}
	s.mu.Lock()
	maps.DeleteFunc(s.sums, func(k Key, _ []Sum) bool { return !there[k] })
	s.mu.Unlock()
	if err := s.compareSums(ctx, own, s.background(ctx)); err != nil {
		return errors.Join(failed, err)
	}
	s.mu.Lock()
	s.counts.Readings++
	s.counts.Read = time.Now()
	s.mu.Unlock()
	return failed
}

// readAtStart reads as many streams as time allows. Local checksums reveal corruption; the other nodes are queried afterwards.
func (s *Scrubber) readAtStart(ctx context.Context) error {
	if s.o.AtStart <= 0 || s.o.Unreadable {
		return nil
	}
	own, err := s.o.Replicas()
	if err != nil {
		return err
	}
	slices.SortFunc(own, func(a, b Replica) int { return cmp.Compare(a.Bytes, b.Bytes) })
	limited, cancel := context.WithTimeout(ctx, s.o.AtStart)
	defer cancel()
	began := time.Now()
	var later []damage // those that fail a check do not lead, so they need not take the time of the reading
	streams, failed := s.sumUpEach(limited, own, &throttle{bytesPerSecond: rateAtStart, busy: s.o.Busy}, func(r Replica, bad string) error {
		if r.Whole {
			return s.confirmAll(ctx, damage{r, bad})
		}
		later = append(later, damage{r, bad})
		return nil
	})
	failed = errors.Join(failed, s.confirmAll(ctx, later...))
	select {
	case <-s.first:
		s.o.Log.LogAttrs(ctx, slog.LevelInfo, "startup scrub complete", slog.Int("read", streams), slog.Duration("took", time.Since(began)))
	case <-ctx.Done():
	}
	return failed
}

// rateAtStart leaves enough disk and CPU capacity for the rest of the node.
const rateAtStart = 256 << 20 // bytes a second

const (
	// confirmTries is how often the others are asked for their checksums of a stream, and confirmEvery the pause between.
	confirmTries = 10
	confirmEvery = time.Second
)

// examine reads a stream that the server reports as corrupt. If files cannot be read, it trusts that report.
func (s *Scrubber) examine(ctx context.Context, stream string) error {
	own, err := s.o.Replicas()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(own, func(r Replica) bool { return r.Stream == stream && r.Whole })
	if i < 0 {
		return nil
	}
	r := own[i]
	s.mu.Lock()
	known := s.untrusted(r.Key)
	s.mu.Unlock()
	if known {
		return nil
	}
	if s.o.Unreadable {
		s.found(r.Key, r.Project, "JetStream cannot read a message of the replica")
		s.Now()
		return nil
	}
	bad, err := s.checksumStream(ctx, r, &throttle{})
	if err != nil || bad == "" {
		return err
	}
	return s.confirmAll(ctx, damage{r, bad})
}

type damage struct {
	Replica
	bad string
}

// confirmAll confirms all findings before it requests their repair: nothing is compared while the server is down for that.
func (s *Scrubber) confirmAll(ctx context.Context, all ...damage) (failed error) {
	for _, d := range all {
		failed = errors.Join(failed, s.confirm(ctx, d.Replica, d.bad))
	}
	if len(all) > 0 {
		s.Now()
	}
	return failed
}

// confirm asks the others to read a stream that this node cannot read completely.
func (s *Scrubber) confirm(ctx context.Context, r Replica, bad string) error {
	s.o.Log.LogAttrs(ctx, slog.LevelWarn, "replica is partly unreadable", slog.String("stream", r.Stream), slog.String("what", bad))
	for try := range confirmTries {
		// Retry, because a node that has just started may not listen yet.
		if _, err := s.others(ctx, &SumsRequest{Key: r.Key, Read: try%3 == 0}); err != nil && !errors.Is(err, errSilent) {
			return err
		}
		if err := sleep(ctx, confirmEvery); err != nil {
			return err
		}
		// New messages may not have been in the files yet.
		if again, err := s.checksumStream(ctx, r, &throttle{}); err != nil || again == "" {
			return err
		}
		what, err := s.differs(ctx, r.Key)
		if err != nil && !errors.Is(err, errSilent) {
			return err
		}
		if what != "" {
			s.found(r.Key, r.Project, what)
			return nil
		}
	}
	return nil // the others do not agree; it is read again in time
}

// readWanted reads a stream for another node, which wants to compare it now.
func (s *Scrubber) readWanted(ctx context.Context, k Key) error {
	own, err := s.o.Replicas()
	if err != nil || s.o.Unreadable {
		return err
	}
	for _, r := range own {
		if r.Key == k {
			_, err := s.checksumStream(ctx, r, &throttle{})
			return err
		}
	}
	return nil
}

// compareSums finds ranges that differ from both others. It reads the files again before it reports them.
func (s *Scrubber) compareSums(ctx context.Context, own []Replica, p *throttle) error {
	for _, r := range own {
		s.mu.Lock()
		bad := firstBad(s.sums[r.Key])
		s.mu.Unlock()
		if !r.Whole && bad == "" {
			continue // there is nothing to compare
		}
		what, err := s.differs(ctx, r.Key)
		if err != nil {
			return err
		}
		if what == "" {
			continue
		}
		// A slow disk may not have the newest messages yet.
		if err := sleep(ctx, settle); err != nil {
			return err
		}
		if _, err := s.checksumStream(ctx, r, p); err != nil {
			return err
		}
		if what, err = s.differs(ctx, r.Key); err != nil {
			return err
		}
		if what != "" {
			s.found(r.Key, r.Project, what)
			s.Now()
		}
	}
	return nil
}

// differs describes how the checksums of a stream differ from those of the others, or returns "".
func (s *Scrubber) differs(ctx context.Context, k Key) (string, error) {
	s.mu.Lock()
	own := s.sums[k]
	s.mu.Unlock()
	if len(own) == 0 {
		return "", nil
	}
	others, err := s.others(ctx, &SumsRequest{Key: k})
	if err != nil && !errors.Is(err, errSilent) {
		return "", err
	}
	var theirs [][]Sum
	for _, w := range others {
		if len(w.Sums) > 0 && !w.Suspect[k] {
			theirs = append(theirs, w.Sums)
		}
	}
	if len(theirs) != otherReplicas {
		return "", err // one has no checksums yet, or does not respond
	}
	return differ(own, theirs), nil
}
