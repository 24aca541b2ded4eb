package push

import (
	"testing"
	"time"

	"dms/mapping/dms"
)

func TestDecide(t *testing.T) {
	const s = time.Second
	policy := dms.Backoff{Min: 10 * s, Max: 3600 * s}
	for name, c := range map[string]struct {
		policy dms.Backoff
		Attempt
		action Action
		delay  time.Duration
	}{
		"delivered":                    {Attempt: Attempt{Failures: 2}, action: Acknowledge},
		"failed":                       {Attempt: Attempt{Class: dms.PushFailed}, action: Retry, delay: 20 * s},
		"last failure":                 {Attempt: Attempt{Class: dms.PushUnavailable, Failures: 2, RetryAfter: s}, action: DeadLetter},
		"the limit was lowered":        {Attempt: Attempt{Class: dms.PushFailed, Failures: 9}, action: DeadLetter},
		"rejected":                     {Attempt: Attempt{Class: dms.PushRejected}, action: DeadLetter},
		"short Retry-After":            {Attempt: Attempt{Class: dms.PushUnavailable, RetryAfter: s}, action: Retry, delay: 20 * s},
		"Retry-After above the policy": {policy, Attempt{Class: dms.PushFailed, RetryAfter: 9000 * s}, Retry, 3600 * s},
		"Retry-After":                  {Attempt: Attempt{Class: dms.PushFailed, RetryAfter: 70 * s}, action: Retry, delay: 70 * s},
		"long Retry-After":             {Attempt: Attempt{Class: dms.PushFailed, RetryAfter: time.Hour}, action: Retry, delay: 600 * s},
		"policy":                       {policy, Attempt{Class: dms.PushFailed}, Retry, 10 * s},
		"Retry-After below the policy": {policy, Attempt{Class: dms.PushFailed, RetryAfter: s}, Retry, 10 * s},
		"Retry-After in the policy":    {policy, Attempt{Class: dms.PushFailed, RetryAfter: 900 * s}, Retry, 900 * s},
	} {
		rules := Rules{Endpoint: subscription{REST{Attempts: 3}}, Policy: c.policy}
		if action, delay := rules.Decide(new(Breaker), time.Now(), c.Attempt, 0); action != c.action || delay != c.delay {
			t.Errorf("%s: action %d after %v, want %d after %v", name, action, delay, c.action, c.delay)
		}
	}
}
