package store

import (
	"context"
	"time"

	"dms/mapping/policy"
	"dms/tenancy/base/errcode"
)

const (
	// policyCostPerByte is the approximate heap size of a compiled policy for each byte of its text.
	policyCostPerByte = 6
	// confirmEvery is the shortest interval between the confirmations of one queue's policy.
	confirmEvery = 500 * time.Millisecond
)

// cachedPolicy is a queue's last known policy. It outlives the cached record, so that other changes of the record compile nothing.
type cachedPolicy struct {
	source   policy.Source  // without the account
	compiled *policy.Policy // nil until it is needed
}

// Policy returns the access policy of a queue, or nil if it has none or policies are not enforced.
func (s *Project) Policy(ctx context.Context, q *Queue, wanted policy.Freshness) (*policy.Policy, error) {
	if wanted == policy.Confirmed {
		if err := s.confirmSettings(ctx, q); err != nil {
			return nil, err
		}
	}
	if s.Host.AccountOf == nil {
		return nil, nil
	}
	s.watch.check(ctx)
	refresh := s.requireSettings
	if wanted == policy.LastKnown {
		refresh = s.refreshSettings
	}
	if err := refresh(ctx, q); err != nil {
		return nil, err
	}
	if cached := q.cachedPolicy(); cached.compiled != nil || cached.source.Text == "" {
		return cached.compiled, nil
	}
	q.compiling.Lock()
	defer q.compiling.Unlock()
	cached := q.cachedPolicy()
	if cached.compiled == nil {
		source := cached.source
		source.Account = s.Host.AccountOf(s.ID)
		cached.compiled = policy.Compile(source)
		q.mu.Lock()
		defer q.mu.Unlock()
		if q.policy.source == cached.source {
			q.policy = cached
		}
	}
	return cached.compiled, nil
}

// confirmSettings confirms the queue and its record, unless that was done within confirmEvery. Denied requests share it, to spare JetStream.
func (s *Project) confirmSettings(ctx context.Context, q *Queue) error {
	q.mu.Lock()
	if last := q.confirmation; last == nil || !last.ended.IsZero() && time.Since(last.started) >= confirmEvery {
		q.confirmation = s.startRead(q, func(ctx context.Context) error {
			_, err := s.ExistingQueue(ctx, q.Ref)
			if err == nil {
				_, err = s.FreshRecord(ctx, q)
			}
			return err
		})
	}
	r := q.confirmation
	q.mu.Unlock()
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return errcode.Wrap(errcode.Unavailable, context.Cause(ctx))
	case <-s.Base.Done():
		return errcode.Wrap(errcode.Unavailable, context.Cause(s.Base))
	}
}

// Decide evaluates a request with the cached policy of a queue, and confirms a denial with the current one.
func (s *Project) Decide(ctx context.Context, q *Queue, r *policy.Request, wanted policy.Freshness) (*policy.Policy, policy.Decision, error) {
	p, err := s.Policy(ctx, q, wanted)
	if d := p.Evaluate(r); err == nil && d.Allowed {
		return p, d, nil
	}
	if p, err = s.Policy(ctx, q, policy.Confirmed); err != nil {
		return nil, policy.Decision{}, err
	}
	return p, p.Evaluate(r), nil
}

func (q *Queue) cachedPolicy() cachedPolicy {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.policy
}

func (c cachedPolicy) size() int {
	if c.compiled == nil {
		return len(c.source.Text)
	}
	return policyCostPerByte * len(c.source.Text)
}
