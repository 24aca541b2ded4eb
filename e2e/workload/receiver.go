package workload

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"dms/e2e/history"
)

// The HTTP endpoint of all targets. It records each request, and fails some while the load runs.

const (
	pushPoisonEvery = 50 // messages, of which one always fails
	pushRetryAfter  = 3 * time.Second
	pushThink       = 100 * time.Millisecond // at most, before the response
)

// receive handles a request for a target. It must be recorded before the sender gets the response.
func (t *target) receive(rw http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the sender is gone
	}
	if r.Header.Get("X-Amz-Sns-Message-Type") == "SubscriptionConfirmation" {
		select {
		case t.confirmations <- body:
		default:
		}
		return
	}
	item := t.readRequest(r.Header, body)
	node, _, _ := strings.Cut(r.RemoteAddr, ":")
	attempt, _ := strconv.Atoi(r.Header.Get("Dms-Attempt")) // SNS has none
	pending := t.w.rec.Begin(history.Call{
		Op: history.Push, Client: "endpoint", Node: node, Tenant: t.queue.tenant.id, Queue: t.queue.id, Group: t.group.id,
		Attempt: attempt, Items: []history.Item{item},
	})
	answer := history.Answer{Status: t.chooseStatus(item.Body)}
	if Pause(r.Context(), rand.N(pushThink)); r.Context().Err() != nil {
		answer.Status = 0
	}
	if answer.Status == http.StatusTooManyRequests {
		answer.RetryAfter = pushRetryAfter
		rw.Header().Set("Retry-After", strconv.Itoa(int(pushRetryAfter.Seconds())))
	}
	if signed, err := strconv.ParseInt(r.Header.Get("Webhook-Timestamp"), 10, 64); err == nil {
		answer.Signed = time.Unix(signed, 0)
	}
	if err := pending.End(answer); err != nil { // the history is over
		answer.Status = http.StatusServiceUnavailable
	}
	t.group.came(item.Body.Nonce)
	switch answer.Status {
	case 0:
		<-r.Context().Done()
	case http.StatusOK:
		t.confirmed.Add(1)
	default:
		rw.WriteHeader(answer.Status)
	}
}

// chooseStatus returns 0 to stall the request.
func (t *target) chooseStatus(b history.Body) int {
	switch n := rand.IntN(100); {
	case t.topic == nil && b.Seq%pushPoisonEvery == 0:
		return http.StatusInternalServerError
	case t.healthy.Load() || n >= 7:
		return http.StatusOK
	case n < 3:
		return http.StatusInternalServerError
	case n < 5:
		return http.StatusTooManyRequests
	case n < 6:
		return http.StatusServiceUnavailable
	}
	return 0
}

// readRequest returns the message of a request. Whatever is wrong with it is in Item.Corrupt.
func (t *target) readRequest(h http.Header, body []byte) history.Item {
	var m struct{ Body, Attributes json.RawMessage }
	var wrong string
	id, deduplication := h.Get("Dms-Message-Id"), h.Get("Webhook-Id")
	switch {
	case t.topic != nil: // a raw message
		m.Body, id = body, h.Get("X-Amz-Sns-Message-Id")
		if deduplication = id; h.Get("X-Amz-Sns-Topic-Arn") != t.topic.topic.arn {
			wrong = "the request names another topic"
		}
	case !validSignature(t.secret, h, body):
		wrong = "invalid signature"
	case h.Get("Dms-Queue-Id") != t.queue.id || h.Get("Dms-Group-Id") != t.group.id:
		wrong = "the request names another queue or group"
	default:
		_ = json.Unmarshal(body, &m) // reported below
	}
	if id == "" || deduplication == "" {
		wrong = cmp.Or(wrong, "the request has no ID")
	}
	it := history.Item{ID: id, Handle: deduplication, Digest: history.DigestOf(m.Body, m.Attributes), Corrupt: wrong}
	var err error
	if it.Body, err = history.Parse(m.Body); err != nil {
		it.Corrupt = cmp.Or(wrong, err.Error())
	}
	return it
}

// validSignature verifies a request as Standard Webhooks specifies.
func validSignature(secret string, h http.Header, body []byte) bool {
	mac := hmac.New(sha256.New, []byte(secret))
	_, _ = fmt.Fprintf(mac, "%s.%s.%s", h.Get("Webhook-Id"), h.Get("Webhook-Timestamp"), body) // a hash accepts all bytes
	return slices.Contains(strings.Fields(h.Get("Webhook-Signature")), "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
}
