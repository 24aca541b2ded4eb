package main

import (
	"context"
	"errors"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// workers runs f in n goroutines until the context ends and adds up what they moved.
func workers(ctx context.Context, n int, f func(context.Context, int) (int64, error)) (int64, error) {
	var mu sync.Mutex
	var total int64
	var failed error
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			var moved int64
			for ctx.Err() == nil {
				m, err := f(ctx, i)
				if err != nil {
					if ctx.Err() == nil {
						mu.Lock()
						failed = errors.Join(failed, err)
						mu.Unlock()
					}
					break
				}
				moved += m
			}
			mu.Lock()
			total += moved
			mu.Unlock()
		})
	}
	wg.Wait()
	return total, failed
}

var errDone = errors.New("nothing left")

func onlyDone(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return !slices.ContainsFunc(joined.Unwrap(), func(e error) bool { return !onlyDone(e) })
	}
	return err == nil || err == errDone
}

// inParallel calls f for each number below n, eight at a time, and returns the first error.
func inParallel(n int, f func(int) error) error {
	var calls errgroup.Group
	calls.SetLimit(8)
	for i := range n {
		calls.Go(func() error { return f(i) })
	}
	return calls.Wait()
}
