package push

import (
	"testing"
	"time"

	"dms/mapping/domain"
)

func TestDecide(t *testing.T) {
	const s = time.Second
	policy := domain.Backoff{Min: 10 * s, Max: 3600 * s}
	for name, c := range map[string]struct {
		policy domain.Backoff
		Attempt
		action Action
		delay  time.Duration
	}{
		"delivered":                    {Attempt: Attempt{Failures: 2}, action: Acknowledge},
		"failed":                       {Attempt: Attempt{Class: domain.PushFailed}, action: Retry, delay: 20 * s},
		"last failure":                 {Attempt: Attempt{Class: domain.PushUnavailable, Failures: 2, RetryAfter: s}, action: DeadLetter},
		"the limit was lowered":        {Attempt: Attempt{Class: domain.PushFailed, Failures: 9}, action: DeadLetter},
		"rejected":                     {Attempt: Attempt{Class: domain.PushRejected}, action: DeadLetter},
		"short Retry-After":            {Attempt: Attempt{Class: domain.PushUnavailable, RetryAfter: s}, action: Retry, delay: 20 * s},
		"Retry-After above the policy": {policy, Attempt{Class: domain.PushFailed, RetryAfter: 9000 * s}, Retry, 3600 * s},
		"Retry-After":                  {Attempt: Attempt{Class: domain.PushFailed, RetryAfter: 70 * s}, action: Retry, delay: 70 * s},
		"long Retry-After":             {Attempt: Attempt{Class: domain.PushFailed, RetryAfter: time.Hour}, action: Retry, delay: 600 * s},
		"policy":                       {policy, Attempt{Class: domain.PushFailed}, Retry, 10 * s},
		"Retry-After below the policy": {policy, Attempt{Class: domain.PushFailed, RetryAfter: s}, Retry, 10 * s},
		"Retry-After in the policy":    {policy, Attempt{Class: domain.PushFailed, RetryAfter: 900 * s}, Retry, 900 * s},
	} {
		rules := Rules{Endpoint: subscription{REST{Attempts: 3}}, Policy: c.policy}
		if action, delay := rules.Decide(new(Breaker), time.Now(), c.Attempt, 0); action != c.action || delay != c.delay {
			t.Errorf("%s: action %d after %v, want %d after %v", name, action, delay, c.action, c.delay)
		}
	}
}
