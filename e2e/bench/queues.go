package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// queue makes a queue with one group over REST and returns their paths and the name of the queue's
// stream.
func (s *service) queue(ctx context.Context, mode string) (queue, group, stream string, err error) {
	var q struct{ ID string }
	name := fmt.Sprintf(`{"name":"bench-%s","queue_mode":"%s"}`, rand.Text(), mode)
	if err := s.call(ctx, http.MethodPost, "/queues", []byte(name), &q); err != nil {
		return "", "", "", err
	}
	var g struct{ Groups []struct{ ID string } }
	if err := s.call(ctx, http.MethodPost, "/queues/"+q.ID+"/groups", []byte(`{"groups":[{"name":"g"}]}`), &g); err != nil {
		return "", "", "", err
	}
	queue = "/queues/" + q.ID
	return queue, queue + "/groups/" + g.Groups[0].ID, "q_" + strings.ReplaceAll(q.ID, "-", ""), nil
}

func (s *service) remove(queue string) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	_ = s.call(ctx, http.MethodDelete, queue, nil, nil)
}

// testQueue is a standard queue that exists for one measurement.
type testQueue struct{ path, stream string }

// queues creates n queues. removeAll deletes them.
func (s *service) queues(ctx context.Context, n int) (all []testQueue, removeAll func(), err error) {
	all = make([]testQueue, n)
	err = inParallel(n, func(i int) (err error) {
		all[i].path, _, all[i].stream, err = s.queue(ctx, "NORMAL")
		return err
	})
	return all, func() {
		_ = inParallel(n, func(i int) error {
			s.remove(all[i].path)
			return nil
		})
	}, err
}
