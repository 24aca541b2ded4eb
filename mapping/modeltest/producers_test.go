package modeltest

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// sendRequest is one batch. It can be repeated under the same deduplication ids.
type sendRequest struct {
	via      protocol
	messages []*apiMessage
	delay    time.Duration
	at       time.Time
}

// message returns a new message with a body of at least size bytes.
func (s *service) message(b behaviour, key string, size int) *apiMessage {
	name := s.unique(string(b))
	return &apiMessage{name: name, body: name + ` <"ü\>` + strings.Repeat("x", size), key: key, behaviour: b}
}

func checksum(body string) string { return fmt.Sprintf("%x", md5.Sum([]byte(body))) }

// trySend returns the message ids, or nil if the quota is exceeded.
func (c client) trySend(q *apiQueue, req *sendRequest) []string {
	if c.via == viaSQS {
		return c.sendSQS(q, req)
	}
	return c.sendREST(q, req)
}

func (c client) sendSQS(q *apiQueue, req *sendRequest) (ids []string) {
	var entries []object
	for _, m := range req.messages {
		e := object{"Id": m.name, "MessageBody": m.body, "MessageAttributes": object{"name": object{"DataType": "String", "StringValue": m.name}}}
		if m.key != "" {
			e["MessageGroupId"] = m.key
		}
		if q.fifo {
			e["MessageDeduplicationId"] = m.name
		}
		entries = append(entries, e)
	}
	r := c.sqs("SendMessageBatch", q, object{"Entries": entries})
	if r.overQuota() {
		return nil
	}
	var out struct {
		Successful []struct{ MessageID, MD5OfMessageBody string }
	}
	r.decode(&out)
	r.requireAll(len(out.Successful), len(entries))
	for i, sent := range out.Successful {
		if sent.MD5OfMessageBody != checksum(req.messages[i].body) {
			c.s.violated(agreement, "wrong checksum of %v: %v", req.messages[i], r)
		}
		ids = append(ids, sent.MessageID)
	}
	return ids
}

func (c client) sendREST(q *apiQueue, req *sendRequest) (ids []string) {
	var entries []object
	for _, m := range req.messages {
		e := object{"body": m.body, "attributes": object{"name": m.name}}
		if m.key != "" {
			e["group_key"] = m.key
		}
		if req.delay > 0 {
			e["delay_time"] = req.delay.Milliseconds()
		}
		entries = append(entries, e)
	}
	r := c.restWithKey(http.MethodPost, q.path()+messagesPath(len(entries)), req.messages[0].name, object{"return_id": true, "messages": entries})
	if r.overQuota() {
		return nil
	}
	var out struct{ Messages []struct{ ID string } }
	r.decode(&out)
	for _, sent := range out.Messages {
		if sent.ID != "" {
			ids = append(ids, sent.ID)
		}
	}
	r.requireAll(len(ids), len(entries))
	return ids
}

// requireAll requires that every entry of a batch request succeeded.
func (r response) requireAll(succeeded, entries int) {
	if succeeded == entries {
		return
	}
	if strings.Contains(strings.ToLower(string(r.body)), "unavailable") {
		panic(unavailable(r.String()))
	}
	r.s.violated(safety, "%d entries succeeded, want %d: %v", succeeded, entries, r)
}

// submit sends a request. Unsettled messages never fill the quota here, so a rejection must be temporary.
func (s *service) submit(q *apiQueue, req *sendRequest) (ids []string) {
	c := s.client(req.via)
	s.operation("%v: send %v to %s, delay %v", c, req.messages, q.name, req.delay)
	s.eventually(bounded, func() string {
		if ids = c.trySend(q, req); ids == nil {
			return fmt.Sprintf("the quota of %d bytes is exceeded with %d unsettled messages", s.base.quota.Load(), s.unsettled())
		}
		return ""
	})
	return ids
}

// send stores messages in the work queue.
func (s *service) send(messages ...*apiMessage) { s.sendVia(s.anyClient().via, messages...) }

func (s *service) sendVia(via protocol, messages ...*apiMessage) {
	req := &sendRequest{via: via, messages: messages, at: time.Now()}
	for i, id := range s.submit(s.work, req) {
		m := messages[i]
		m.id, m.sentFrom, m.sentUntil = id, req.at.UnixMilli(), time.Now().UnixMilli()
		s.work.store(m)
	}
	if via == viaREST || s.work.fifo {
		s.work.lastSend = req
	}
}

// resend repeats the last send, which must succeed and store nothing, whether or not its messages were consumed.
func (s *service) resend() {
	const safelyWithinWindow = 90 * time.Second
	req := s.work.lastSend
	if req == nil || s.wasTight || time.Since(req.at) > safelyWithinWindow {
		return
	}
	for i, id := range s.submit(s.work, req) {
		if m := req.messages[i]; id != m.id {
			s.violated(safety, "%v has the id %s when repeated, want %s", m, id, m.id)
		}
	}
}

// sendDelayed sends a message that does not become due during the sequence.
func (s *service) sendDelayed() {
	s.submit(s.work, &sendRequest{via: viaREST, messages: []*apiMessage{s.message(good, "a", 0)}, delay: 24 * time.Hour})
	s.work.delayed++
}
