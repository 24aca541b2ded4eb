package store

import (
	"context"
	"sync"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/schema"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
)

const denyAll = `{"Statement":{"Effect":"Deny","Principal":"*","Action":"*"}}`

func openWithPolicy(t *testing.T) (*Project, *Queue) {
	s, q := open(t, domain.NewQueue{Mode: domain.Normal})
	s.Host.AccountOf = func(tenancy.ProjectID) string { return "111122223333" }
	setAttributes(t, s, q, denyAll, "5")
	if p, err := s.Policy(t.Context(), q, policy.LastKnown); p == nil {
		t.Fatalf("no policy: %v", err)
	}
	return s, q
}

func setAttributes(t *testing.T, s *Project, q *Queue, text, delay string) *schema.Record {
	r, err := s.Change(t.Context(), q, func(r *schema.Record) error {
		r.Attributes.SQS = map[string]string{"Policy": text, domain.SQSDelay: delay}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestSendsUseTheLastKnownSettingsWhileRecordsAreUnreadable(t *testing.T) {
	s, q := openWithPolicy(t)
	done, err := s.Streams.Use(t.Context(), q.Ref.Queue) // the first send through a node changes the record
	if err != nil {
		t.Fatal(err)
	}
	defer done()
	setAttributes(t, s, q, "", "7")
	var held int64
	for s.Records.reading.TryAcquire(1) { // stalls all reads
		held++
	}
	req := domain.Send{Key: "key", Messages: []domain.Message{{Payload: []byte("a")}}}
	begin := time.Now()
	for range 40 {
		q.Invalidate()
		p, err := s.Policy(t.Context(), q, policy.LastKnown)
		delay, _, failed := s.Publisher.SendDelay(t.Context(), q, req)
		if p == nil || err != nil || delay != 5*time.Second || failed != nil {
			t.Fatalf("policy %v, %v; delay %s, %v", p, err, delay, failed)
		}
	}
	if waited := time.Since(begin); waited > 20*rereadWait {
		t.Errorf("the requests waited %s", waited)
	}
	if _, err := s.Publisher.Publish(t.Context(), q, NewBatch(q, req, RequestOf(req))); err != nil {
		t.Error(err)
	}
	s.Records.reading.Release(held)
	testkit.Eventually(t, func() (string, bool) {
		p, err := s.Policy(t.Context(), q, policy.LastKnown)
		delay, _, _ := s.Publisher.SendDelay(t.Context(), q, req)
		return "the new settings", p == nil && err == nil && delay == 7*time.Second
	})
}

// A policy that is known to have changed must not allow a read, or a request of another project.
func TestOnlyOwnSendsUseAnOutdatedPolicy(t *testing.T) {
	for action, want := range map[policy.Action]policy.Freshness{
		policy.Send: policy.LastKnown, policy.Named("SendMessageBatch"): policy.LastKnown, policy.Named("PublishBatch"): policy.LastKnown,
		policy.Receive: policy.Notified, policy.Describe: policy.Notified, policy.Named("PurgeQueue"): policy.Notified,
	} {
		if got := policy.ForOwner(action); got != want {
			t.Errorf("%v needs the freshness %d, want %d", action, got, want)
		}
	}
	s, q := openWithPolicy(t)
	setAttributes(t, s, q, "", "7")
	var held int64
	for s.Records.reading.TryAcquire(1) { // stalls all reads
		held++
	}
	q.Invalidate()
	ctx, cancel := context.WithTimeout(t.Context(), 2*rereadWait)
	defer cancel()
	if p, err := s.Policy(ctx, q, policy.Notified); err == nil {
		t.Errorf("the policy %v is used although it cannot be read", p)
	}
	s.Records.reading.Release(held)
	if p, err := s.Policy(t.Context(), q, policy.Notified); p != nil || err != nil {
		t.Errorf("the policy is %v, %v; want none", p, err)
	}
}

func TestDenialsShareConfirmations(t *testing.T) {
	s, q := openWithPolicy(t)
	begin, confirmations := time.Now(), make(map[*sharedRead]bool)
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() {
			for range 20 {
				if p, err := s.Policy(t.Context(), q, policy.Confirmed); p == nil {
					t.Errorf("no policy: %v", err)
				}
				q.mu.Lock()
				confirmations[q.confirmation] = true
				q.mu.Unlock()
			}
		})
	}
	callers.Wait()
	if limit := 1 + int(time.Since(begin)/confirmEvery); len(confirmations) > limit {
		t.Errorf("%d confirmations, want at most %d", len(confirmations), limit)
	}
	q.Learn(setAttributes(t, s, q, "", "0"))
	if p, err := s.Policy(t.Context(), q, policy.Confirmed); p != nil || err != nil {
		t.Errorf("after this node has removed the policy: %v, %v", p, err)
	}

	// The cache is outdated, as after a lost notification.
	q.Learn(setAttributes(t, s, q, denyAll, "0"))
	outdated := q.cachedPolicy()
	setAttributes(t, s, q, "", "0")
	if _, err := s.FreshRecord(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	q.mu.Lock()
	q.policy = outdated
	q.mu.Unlock()
	time.Sleep(confirmEvery)
	if p, err := s.Policy(t.Context(), q, policy.Confirmed); p != nil || err != nil {
		t.Errorf("after another node has removed the policy: %v, %v", p, err)
	}
}
