package rest

import (
	"errors"
	"testing"

	"dms/facade/middleware"
	"dms/facade/ports"
	"dms/facade/service"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// requireClientError fails unless err is nil or has a message for the client.
func requireClientError(t *testing.T, err error, body []byte) {
	t.Helper()
	_, ours := errors.AsType[*errcode.Error](err)
	if err != nil && !ours {
		t.Errorf("%q: %v is not an error for clients", body, err)
	}
}

func FuzzParseKeyChange(f *testing.F) {
	for _, s := range []string{
		`{"description":"d","roles":["viewer"],"expires_at":"2030-01-31T12:00:00Z"}`,
		`{"queues":[{"queue_id":"9bf46390-38a2-462d-b392-4d5b2d519c55","permissions":["produce","consume"]}],"expires_at":null}`,
		`{"roles":[],"queues":[]}`, `{"expires_at":"0001-01-01T00:00:00Z"}`, `{}`, `[`,
	} {
		f.Add([]byte(s))
	}
	a := &Adapter{svc: &service.Service{Deps: &ports.Deps{}}}
	f.Fuzz(func(t *testing.T, body []byte) {
		k, err := a.parseKeyChange(&middleware.Call{Body: body})
		requireClientError(t, err, body)
		if err != nil || k.Scope == nil {
			return
		}
		if len(k.Scope.Queues) > tenancy.MaxKeyQueues || len(k.Scope.Roles) > 5 {
			t.Errorf("%q is read as %d queues and %d roles", body, len(k.Scope.Queues), len(k.Scope.Roles))
		}
		for queue := range k.Scope.Queues {
			_, _, isARN := policy.ParseARN(queue)
			if _, err := domain.ParseQueueID(queue); err != nil && !isARN && !namePrefix.MatchString(queue) {
				t.Errorf("%q has the queue %q", body, queue)
			}
		}
	})
}
