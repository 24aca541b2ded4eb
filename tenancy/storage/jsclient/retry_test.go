package jsclient_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go/jetstream"
)

func TestRetryNewWaitsOnlyForAStreamThatIsNew(t *testing.T) {
	for name, row := range map[string]struct {
		age, missingFor time.Duration
		found           bool
	}{
		"new, and found soon":  {0, time.Second, true},
		"new, and never found": {0, time.Hour, false},
		"old":                  {time.Hour, time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			err := jsclient.RetryNew(t.Context(), begin.Add(-row.age), func(context.Context) error {
				if time.Since(begin) < row.missingFor {
					return jetstream.ErrStreamNotFound
				}
				return nil
			})
			if row.found && err != nil || !row.found && !jsclient.NoStream(err) {
				t.Errorf("%s: got %v", name, err)
			}
		})
	}
}
