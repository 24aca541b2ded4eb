package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"dms/cmd/dms/load"
	"dms/tenancy/storage/jsclient"
)

const (
	handlers = 8
	handling = 20 * time.Millisecond  // of one message
	quiet    = 16                     // keys whose messages come one by one
	often    = 100 * time.Millisecond // two thirds of what the consumers can handle
)

// fair measures how long a message of a quiet key waits while consumers are busy, alone and beside
// a key with a large backlog.
func fair(ctx context.Context, s *service) error {
	alone, err := s.quietKeys(ctx, 0)
	if err != nil {
		return err
	}
	beside, err := s.quietKeys(ctx, s.options.backlog)
	if err != nil {
		return err
	}
	fmt.Printf("fair: a message of a quiet key waits p50 %v ms, p99 %v ms, and beside a key with %d messages p50 %v ms, p99 %v ms\n",
		alone.P50, alone.P99, s.options.backlog, beside.P50, beside.P99)
	return nil
}

// quietKeys returns how long messages waited after they were stored.
func (s *service) quietKeys(ctx context.Context, backlog int) (p load.Percentiles, err error) {
	queue, group, _, err := s.queue(ctx, "NORMAL")
	if err != nil {
		return p, err
	}
	defer s.remove(queue)
	if err := s.fill(ctx, queue, backlog, func(n int) []byte { return withKey(n, "noisy", "") }); err != nil {
		return p, err
	}
	ctx, stop := context.WithTimeout(ctx, 2*s.options.length)
	defer stop()
	var mu sync.Mutex
	stored, came := make(map[string]time.Time), make(map[string]time.Time)
	var work sync.WaitGroup
	for range handlers {
		work.Go(func() {
			for ctx.Err() == nil {
				var got []struct {
					Message struct{ Body string }
					Handler string
				}
				if s.call(ctx, http.MethodGet, group+"/messages?max_msgs=1&time_wait=5", nil, &got) != nil || len(got) == 0 {
					continue
				}
				mu.Lock()
				came[got[0].Message.Body] = time.Now()
				mu.Unlock()
				time.Sleep(handling)
				_ = s.ackAll(ctx, group, []delivery{{got[0].Handler}}) // it comes again otherwise
			}
		})
	}
	begun := time.Now()
	for key := range quiet {
		work.Go(func() {
			time.Sleep(time.Duration(key) * often / quiet) // one after the other
			tick := time.NewTicker(often)
			defer tick.Stop()
			for n := 0; ; n++ {
				select {
				case <-tick.C:
				case <-ctx.Done():
					return
				}
				name := fmt.Sprint(key, ".", n)
				if s.call(ctx, http.MethodPost, queue+"/messages", withKey(1, strconv.Itoa(key), name), nil) == nil {
					mu.Lock()
					stored[name] = time.Now()
					mu.Unlock()
				}
			}
		})
	}
	work.Wait()
	var waits load.Latencies
	for name, at := range stored {
		if at.Sub(begun) < s.options.length { // the backlog is still being read
			continue
		}
		got, ok := came[name]
		if !ok { // it waits still
			got, _ = ctx.Deadline()
		}
		waits.Add(got.Sub(at))
	}
	if p = waits.Percentiles(); p.Samples == 0 {
		return p, fmt.Errorf("no message of a quiet key was stored")
	}
	return p, nil
}

// withKey is a request of messages with one group key.
func withKey(n int, key, body string) []byte {
	type message struct {
		Body string `json:"body"`
		Key  string `json:"group_key"`
	}
	return jsclient.JSON(map[string]any{"messages": slices.Repeat([]message{{body, key}}, n)})
}
