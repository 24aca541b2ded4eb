package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"dms/e2e/history"
	"dms/facade/api"
)

// One client sends delayed messages to a queue that nobody consumes, and cancels them around their due time. It keeps its own account.

type cancelQueue struct {
	*sqsQueue
	path    string
	answers map[string]int // the status of the cancellation, by body
	judged  bool
}

// AddCancels is AddSQSQueue for that client.
func (w *World) AddCancels(ctx context.Context, project, keyID, secret string) error {
	q, err := w.createSQSQueue(ctx, project, keyID, secret, "-cancels", object{})
	if err != nil {
		return err
	}
	out := w.caller(q.tenant, "setup-%s", q.name).insist(ctx, request{method: http.MethodGet, path: "/queues"})
	var list struct{ Queues []api.Ref }
	err = json.Unmarshal(out.body, &list)
	at := slices.IndexFunc(list.Queues, func(r api.Ref) bool { return r.Name == q.name })
	if at < 0 {
		return fmt.Errorf("queue %s is not listed: %d, %v", q.name, out.status, err)
	}
	w.cancelQueues = append(w.cancelQueues, &cancelQueue{sqsQueue: q, path: "/queues/" + list.Queues[at].ID, answers: make(map[string]int)})
	return nil
}

func (c *caller) cancelAroundDue(ctx context.Context, q *cancelQueue) {
	for ctx.Err() == nil {
		ids := make(map[string]string)
		for range 8 {
			body := history.NewNonce()
			var sent struct{ MessageID string }
			if out := c.callSQS(q.sqsQueue, "SendMessage", object{"MessageBody": body, "DelaySeconds": 1}); out.status == http.StatusOK && json.Unmarshal(out.body, &sent) == nil {
				ids[body] = sent.MessageID
			}
		}
		Pause(ctx, time.Duration(500+c.rng.IntN(500))*time.Millisecond)
		for body, id := range ids {
			q.answers[body] = c.insist(ctx, request{method: http.MethodDelete, path: q.path + "/delayed/" + id}).status
		}
	}
}

// drainCancels waits until no message is delayed, and compares the answers with the queue.
func (w *World) drainCancels(ctx context.Context, q *cancelQueue) {
	c := w.caller(q.tenant, "drain-%s", q.name)
	for ; !q.judged && ctx.Err() == nil; Pause(ctx, 100*time.Millisecond) {
		var page struct{ Messages []struct{} }
		out := c.insist(ctx, request{method: http.MethodGet, path: q.path + "/messages?source=delayed"})
		if out.status != http.StatusOK || json.Unmarshal(out.body, &page) != nil || len(page.Messages) > 0 {
			continue
		}
		var stored map[string][]time.Time
		if stored, q.judged = c.deadLettersIn(ctx, q.sqsQueue); !q.judged {
			continue
		}
		counts := make(map[int]int)
		for body, status := range q.answers {
			counts[status]++
			if delivered := len(stored[body]) > 0; status == http.StatusNoContent && delivered || status == http.StatusConflict && !delivered {
				w.complain("queue %s: the cancellation of %s got %d, but delivered is %t", q.name, body, status, delivered)
			}
		}
		if len(q.answers) >= 200 && (counts[http.StatusNoContent] == 0 || counts[http.StatusConflict] == 0) {
			w.complain("queue %s: the cancellations did not race with the due times: %v", q.name, counts)
		}
	}
}
