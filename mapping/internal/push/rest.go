package push

import (
	"context"
	"math/rand/v2"
	"time"

	"dms/mapping/dms"
)

// REST is the dms.Endpoint of a target of the REST API. The body of a request is the message as consumers receive it.
type REST struct {
	Group    dms.GroupRef
	Attempts int
}

func (e REST) Request(_ context.Context, m dms.Published) (dms.PushRequest, error) {
	return dms.PushRequest{Body: m.Payload, Header: map[string]string{
		"Content-Type": "application/json", "Dms-Message-Id": string(m.ID), "Dms-Queue-Id": string(e.Group.Queue), "Dms-Group-Id": string(e.Group.Group),
	}}, nil
}

func (REST) Classify(r dms.PushResult) dms.PushClass { return dms.ClassifyPush(r) }

func (e REST) MaxAttempts() int { return e.Attempts }

func (REST) RetryDelay(failures int) time.Duration {
	return DefaultRetry.Delay(failures, rand.Float64())
}

func (REST) Rate() float64 { return 0 }

func (REST) DeadLetter(r dms.PushRequest) (dms.Message, error) {
	return dms.Message{Payload: r.Body}, nil
}
