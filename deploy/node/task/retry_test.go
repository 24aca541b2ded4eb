package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy"
	"dms/tenancy/accounts"

	"github.com/nats-io/nats.go/jetstream"
)

// transientErrors are the errors that a node sees while other nodes are starting.
func transientErrors() map[string]error {
	return map[string]error{
		"nobody leads":         fmt.Errorf("open registry: read changes: %w", &jetstream.APIError{ErrorCode: 10008}),
		"no answer":            fmt.Errorf("open: %w", context.DeadlineExceeded),
		"too few nodes answer": accounts.ErrUnavailable,
		"a project may be":     tenancy.ErrUnavailable,
	}
}

func TestRetryContinuesAfterTransientErrors(t *testing.T) {
	for name, err := range transientErrors() {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			failed := Retry(t.Context(), slog.New(slog.DiscardHandler), "open", func(context.Context) error {
				if calls++; calls < 100 {
					return err
				}
				return nil
			})
			if calls != 100 || failed != nil {
				t.Errorf("%s: %d, %v", name, calls, failed)
			}
		})
	}
}

func TestRetryExplainsItsTimeout(t *testing.T) {
	for name, err := range transientErrors() {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			failed := Retry(t.Context(), slog.New(slog.DiscardHandler), "open the list of projects", func(context.Context) error { return err })
			if took := time.Since(began); took != retryTimeout {
				t.Errorf("%s: it gave up after %v, want %v", name, took, retryTimeout)
			}
			if !errors.Is(failed, err) || !strings.HasPrefix(failed.Error(), "open the list of projects: the cluster was unavailable for 5m0s: ") {
				t.Errorf("%s: it ends with %v", name, failed)
			}
		})
	}
}

func TestRetryStopsAtAPermanentError(t *testing.T) {
	rejected := errors.New("the bucket is not replicated")
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		err := Retry(t.Context(), slog.New(slog.DiscardHandler), "open", func(context.Context) error { calls++; return rejected })
		if err != rejected || calls != 1 { //nolint:errorlint // the error must not be wrapped
			t.Errorf("after %d calls: %v", calls, err)
		}
	})
}
