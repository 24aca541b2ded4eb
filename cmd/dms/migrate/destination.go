package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"dms/facade/api"
	"dms/facade/client"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// Each receive counts towards the redrive policy of the source, so a move first checks that the project can take the messages.

// destination is the state of the project before a move.
type destination struct {
	queues  map[string]api.Queue // by name
	bytes   map[string]int64     // stored in each queue, by its ID
	storage api.Quota
}

func (m *Move) readDestination(ctx context.Context) (d destination, _ error) {
	var list api.QueueList
	if err := m.Target.Call(ctx, http.MethodGet, "/queues?include_sqs=true", nil, &list); err != nil {
		return d, err
	}
	d.queues = make(map[string]api.Queue)
	for _, q := range list.Queues {
		d.queues[q.Name] = q
	}
	var health api.Health
	if err := m.Target.Call(ctx, http.MethodGet, "/health", nil, &health); err != nil && !forbidden(err) {
		return d, err
	}
	d.bytes = make(map[string]int64)
	for _, q := range health.Queues {
		d.bytes[string(q.ID)] = q.Bytes
	}
	var quotas api.Quotas
	if err := m.Target.Call(ctx, http.MethodGet, "/quotas/dms?include_storage=true", nil, &quotas); err != nil && !forbidden(err) {
		return d, err
	}
	d.storage = api.Value(quotas.Quotas.Storage)
	return d, nil
}

// forbidden reports whether DMS has denied a request. A key for single queues may not read the project's usage.
func forbidden(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Status == http.StatusForbidden
}

// checkRoom returns an error if the project or one of its queues would reject the first messages.
func (d destination) checkRoom(q api.Queue) error {
	switch {
	case nearlyFull(d.storage.Used, d.storage.Quota):
		return fmt.Errorf("the project stores %d of its %d bytes; raise its quota, or pass --force", d.storage.Used, d.storage.Quota)
	case nearlyFull(d.bytes[q.ID], q.MaxBytes):
		return fmt.Errorf("the project's queue stores %d of its %d bytes; raise max_bytes, or pass --force", d.bytes[q.ID], q.MaxBytes)
	}
	return nil
}

func nearlyFull(used, limit int64) bool {
	return limit > 0 && limit-used < min(limit/10, domain.MaxBulkBytes)
}

// checkAccess returns an error unless the caller may send to a queue. It sends no messages, which DMS rejects only after it has
// checked the permissions, the queue's policy and the state of the project.
func (m *Move) checkAccess(ctx context.Context, queue string) error {
	err := m.retry(ctx, func(ctx context.Context) error {
		return m.Target.Call(ctx, http.MethodPost, importPath(queue), json.RawMessage(`{"messages":[]}`), nil)
	})
	if e, ok := errors.AsType[*client.Error](err); err == nil || ok && is(e.Code, errcode.BadRequest) {
		return nil
	}
	return fmt.Errorf("the project's queue does not accept messages from this credential: %w", err)
}

func importPath(queue string) string { return "/queues/" + queue + "/bulk/import" }
