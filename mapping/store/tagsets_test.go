package store

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

func TestSendTimesOutWhileTagSetsAreLocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &Queue{Queue: domain.Queue{Ref: domain.QueueRef{Queue: domain.NewQueueID()}}}
		if err := q.tagSets.lock.Take(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer q.tagSets.lock.End()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begin := time.Now()
		if err := new(Project).CheckBatch(q).MessageTags(ctx, []string{"red"}); !Has(err, errcode.Unavailable) || time.Since(begin) != time.Second {
			t.Errorf("it ends after %v with %v", time.Since(begin), err)
		}
	})
}
