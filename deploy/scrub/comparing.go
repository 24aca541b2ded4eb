package scrub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"
)

// compare compares the replicas and repairs the corrupt ones, until ctx ends.
func (s *Scrubber) compare(ctx context.Context) {
	t := time.NewTicker(s.o.Every)
	defer t.Stop()
	s.compareAtStart(ctx)
	close(s.first)
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		case <-s.now:
			s.repairAll(ctx) // a scan has found corruption: repair that first
		}
		if err := s.pass(ctx); err != nil && ctx.Err() == nil {
			s.o.Log.LogAttrs(ctx, slog.LevelDebug, "failed to compare replicas", slog.Any("err", err))
		}
		s.repairAll(ctx)
	}
}

// compareAtStart compares replicas once all nodes report theirs, because files do not show messages missing at a stream's front.
func (s *Scrubber) compareAtStart(ctx context.Context) {
	if s.o.AtStart <= 0 {
		return
	}
	for end := time.Now().Add(s.o.AtStart); time.Now().Before(end); {
		if s.pass(ctx) == nil {
			break
		}
		if sleep(ctx, checkEvery) != nil {
			return
		}
	}
	s.repairAll(ctx)
}

// pass compares all streams, and then again those that look wrong.
func (s *Scrubber) pass(ctx context.Context) error {
	seen := make(map[Key]suspicion)
	lasting := make(map[Key]since)
	var silent error
	for check := 1; ; check++ {
		own, err := s.o.Replicas()
		if err != nil {
			return err
		}
		others, err := s.others(ctx, nil)
		if err != nil && !errors.Is(err, errSilent) {
			return err
		}
		silent = cmp.Or(silent, err)
		still := make(map[Key]suspicion)
		now, trusted := time.Now(), trustedReplicas(others)
		for _, r := range own {
			if check > 1 && seen[r.Key].what == "" {
				continue
			}
			theirs := trusted[r.Key]
			if len(theirs) != otherReplicas {
				continue
			}
			suspect, wrong := suspect(r, theirs, now, s.o.Slack)
			// If the difference changes, it is not the same corruption, unless messages are missing in between.
			if !wrong || check > 1 && suspect.checks > 2 && seen[r.Key].what != suspect.what {
				continue
			}
			if suspect.checks > check {
				still[r.Key] = suspect
				continue
			}
			if suspect.lasting {
				first, ok := s.lasting[r.Key]
				if !ok || first.what != suspect.what {
					first = since{suspect.what, now}
				}
				lasting[r.Key] = first
				if now.Sub(first.at) < s.o.Slack {
					continue
				}
			}
			s.found(r.Key, r.Project, suspect.what)
		}
		if seen = still; len(seen) == 0 {
			break
		}
		if err := sleep(ctx, again); err != nil {
			return err
		}
	}
	if silent != nil {
		maps.Copy(s.lasting, lasting) // their contents were not compared
		return silent
	}
	s.lasting = lasting
	s.mu.Lock()
	s.counts.Passes++
	s.counts.Passed = time.Now()
	s.mu.Unlock()
	return nil
}

var errSilent = errors.New("not all nodes reported their replicas")

// others queries the other nodes. With errSilent it returns the responses that have arrived.
func (s *Scrubber) others(ctx context.Context, about *SumsRequest) ([]Report, error) {
	others, err := s.o.Others(ctx, about)
	want := s.o.Nodes()
	if err == nil && len(others) != want {
		err = fmt.Errorf("%w: %d of %d peers responded", errSilent, len(others), want)
	}
	return others, err
}

const otherReplicas = 2

// trustedReplicas returns the replicas of other nodes that these do not suspect.
func trustedReplicas(others []Report) map[Key][]Replica {
	all := make(map[Key][]Replica)
	for _, w := range others {
		for _, r := range w.Replicas {
			if !w.Suspect[r.Key] {
				all[r.Key] = append(all[r.Key], r)
			}
		}
	}
	return all
}
