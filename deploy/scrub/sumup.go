package scrub

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// keepEvery is for how long streams are read before their checksums are kept. That takes a list of all replicas.
const keepEvery = time.Second

// summed is a replica as it was before its files were read, and their checksums.
type summed struct {
	Replica
	sums []Sum
}

func firstBad(sums []Sum) string {
	if i := slices.IndexFunc(sums, func(one Sum) bool { return one.Bad != "" }); i >= 0 {
		return sums[i].Bad
	}
	return ""
}

func (s *Scrubber) readFiles(ctx context.Context, r Replica, p *throttle) ([]Sum, error) {
	dir := filepath.Join(StreamDir(s.o.Store, r.Key), "msgs")
	if !r.Whole {
		return checkFiles(ctx, r.Stream, dir, p)
	}
	return readSums(ctx, r.Stream, dir, r.First, r.Last, p)
}

// checksumStream reads the files of one stream and keeps the checksums. It returns a description of any corruption.
func (s *Scrubber) checksumStream(ctx context.Context, r Replica, p *throttle) (bad string, err error) {
	_, err = s.sumUpEach(ctx, []Replica{r}, p, func(_ Replica, what string) error { bad = what; return nil })
	return bad, errors.Join(err, context.Cause(ctx))
}

// sumUpEach reads and keeps the streams' checksums until ctx ends, reports corruption to the callback, and returns how many it read.
func (s *Scrubber) sumUpEach(ctx context.Context, own []Replica, p *throttle, corrupt func(Replica, string) error) (streams int, failed error) {
	var read []summed
	kept := time.Now()
	keep := func() {
		err := s.keep(read)
		for _, r := range read {
			if bad := firstBad(r.sums); err == nil && bad != "" {
				failed = errors.Join(failed, corrupt(r.Replica, bad))
			}
		}
		streams, failed, read, kept = streams+len(read), errors.Join(failed, err), nil, time.Now()
	}
	for _, r := range own {
		p.cursor.enter(r)
		sums, err := s.readFiles(ctx, r, p)
		if ctx.Err() != nil {
			if r.Whole && len(sums) > 0 {
				read = append(read, summed{r.part(r.First, sums[len(sums)-1].To), sums})
			}
			break
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("read stream %s: %w", r.Stream, err))
			continue
		}
		if read = append(read, summed{r, sums}); firstBad(sums) != "" || time.Since(kept) > keepEvery {
			keep()
		}
	}
	if len(read) > 0 {
		keep()
	}
	return streams, failed
}

// keep stores checksums, without those of messages that have expired since they were read. Of a stream that was deleted it keeps none, nor
// if the server has restarted, because a restart rewrites the newest files.
func (s *Scrubber) keep(read []summed) error {
	all, err := s.o.Replicas()
	if err != nil {
		return err
	}
	present := make(map[Key]Replica, len(all))
	for _, r := range all {
		present[r.Key] = r
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range read {
		r := &read[i]
		now, there := present[r.Key]
		if !there || now.Created != r.Created || now.Last < r.Last {
			r.sums = nil
		}
		for r.Whole && now.First != r.First && len(r.sums) > 0 && r.sums[0].From < now.First {
			r.sums = r.sums[1:]
		}
		if r.Whole && r.First > now.First && r.sums != nil { // a resumed read leaves the earlier checksums in place
			earlier := slices.DeleteFunc(slices.Clone(s.sums[r.Key]), func(one Sum) bool { return one.From < now.First || one.To >= r.First })
			r.sums = append(earlier, r.sums...)
		}
		s.sums[r.Key] = r.sums
		s.counts.Bytes += int64(r.Bytes)
	}
	return nil
}
