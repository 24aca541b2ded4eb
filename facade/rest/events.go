package rest

import (
	"bytes"
	"errors"
	"net/http"
	"slices"
	"time"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/rest/live"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

const (
	// recheckInterval is how often an idle stream checks its credential. Every stream also checks it before it sends events.
	recheckInterval = 5 * time.Second
	// maxStreamTime ends a stream, so that reconnects spread clients over the nodes. Streams of signed requests end earlier.
	maxStreamTime       = time.Hour
	maxSignedStreamTime = 15 * time.Minute
	// streamWriteTimeout is how long a client may take to receive one write.
	streamWriteTimeout = 10 * time.Second
	// reconnectMillis is how long a client waits before it reconnects.
	reconnectMillis = "2000"
)

// streamEvents sends the changes of a project as they happen, as server-sent events (HTML, section 9.2).
func (a *Adapter) streamEvents(c *middleware.Call) error {
	lifetime, err := streamLifetime(c)
	if err != nil {
		return err
	}
	h := c.Writer.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("X-Accel-Buffering", "no") // disables buffering in proxies
	if c.Request.Method == http.MethodHead {
		return nil
	}
	cursor := c.Request.Header.Get("Last-Event-ID")
	if len(cursor) > 64 {
		cursor = ""
	}
	request := c.Request
	subscriber := a.hub.Join(string(c.Project.ID), cursor)
	defer subscriber.Leave()
	s := &stream{to: c.Writer, control: http.NewResponseController(c.Writer)}
	s.text("retry: " + reconnectMillis + "\n\n")
	if !s.flush() {
		return nil
	}
	end := time.NewTimer(lifetime)
	defer end.Stop()
	beat := time.NewTicker(a.Heartbeat)
	defer beat.Stop()
	recheck := time.NewTicker(min(recheckInterval, a.Heartbeat))
	defer recheck.Stop()
	for {
		cursor, updates, more := subscriber.News()
		if why, bye := a.recheckStream(c, request); bye {
			s.bye(why)
			return nil
		}
		if s.updates(cursor, visibleUpdates(c, updates), !c.ManagesProject()); !s.flush() {
			return nil
		}
		select {
		case <-more:
		case <-beat.C:
			s.text(": heartbeat\n\n")
		case <-recheck.C:
		case <-end.C:
			s.bye(api.CloseEvent{Reason: "time", Detail: "the stream reached its maximum duration; reconnect"})
			return nil
		case <-a.svc.Draining.Done():
			s.bye(api.CloseEvent{Reason: "draining", Detail: "the node is shutting down; reconnect"})
			return nil
		case <-c.Context().Done():
			return nil
		}
	}
}

func streamLifetime(c *middleware.Call) (time.Duration, error) {
	maximum := maxStreamTime
	if c.Signed {
		maximum = maxSignedStreamTime
	}
	wanted := c.Query.Seconds("seconds", maximum, 1, int(maxStreamTime/time.Second), errcode.BadParameters)
	return min(wanted, maximum), c.Query.Err
}

// visibleUpdates removes the items that a queue-scoped caller may not see.
func visibleUpdates(c *middleware.Call, updates []live.Update) []live.Update {
	if !c.QueueScoped {
		return updates
	}
	keep := func(items []live.Item) []live.Item {
		return slices.DeleteFunc(slices.Clone(items), func(i live.Item) bool { return !c.May(tenancy.Observe, domain.QueueID(i.Owner)) })
	}
	var out []live.Update
	for _, u := range updates {
		if u.Topic != topicQueues && u.Topic != topicGroups && u.Topic != topicStatus {
			continue // this topic covers the whole project
		}
		if u.Topic != topicStatus {
			u.Changed, u.Removed = keep(u.Changed), keep(u.Removed)
		}
		if u.Full || len(u.Changed)+len(u.Removed) > 0 {
			out = append(out, u)
		}
	}
	return out
}

// recheckStream returns the final event if the caller may no longer read the stream. If the check itself fails, the stream continues.
func (a *Adapter) recheckStream(c *middleware.Call, request *http.Request) (why api.CloseEvent, bye bool) {
	caller, err := a.gate.CurrentCaller(c)
	// If the caller's scope has changed, the stream must restart.
	if may := caller.Can(tenancy.Observe, c.Project.ID); err == nil && (may == c.QueueScoped || !may && !caller.Limited(c.Project.ID)) {
		err = &errcode.Error{Code: errcode.AccessDenied}
	}
	if err == nil {
		c.Request = request.WithContext(tenancy.NewContext(request.Context(), caller))
		return why, false
	}
	row, message := apierror.Lookup(err)
	if row.Code == errcode.ProjectFrozen {
		return api.CloseEvent{Reason: "draining", Detail: message}, true
	}
	switch row.Status {
	case http.StatusUnauthorized:
		return api.CloseEvent{Reason: "signed_out", Detail: message}, true
	case http.StatusForbidden:
		return api.CloseEvent{Reason: "refused", Detail: message}, true
	}
	return why, false
}

// stream writes server-sent events. A failed connection ends the stream, and is not an error of the service.
type stream struct {
	to      http.ResponseWriter
	control *http.ResponseController
	buf     bytes.Buffer
}

func (s *stream) text(t string) { s.buf.WriteString(t) }

// updates writes one event for each changed topic. Only the last event has the cursor as its ID, so a client that received only
// some of them reconnects with its earlier cursor and gets all of them again.
func (s *stream) updates(cursor string, updates []live.Update, redacted bool) {
	for i, u := range updates {
		id := ""
		if i == len(updates)-1 {
			id = cursor
		}
		s.event(u.Topic, id, encodeUpdate(u, redacted))
	}
}

func (s *stream) bye(g api.CloseEvent) {
	s.event("bye", "", mustJSON(g))
	s.flush()
}

// event writes one event, whose data is JSON and so has no line breaks.
func (s *stream) event(name, id string, data []byte) {
	s.text("event: " + name + "\n")
	if id != "" {
		s.text("id: " + id + "\n")
	}
	s.text("data: ")
	s.buf.Write(data)
	s.text("\n\n")
}

// flush sends the written events. It reports false if the client does not receive them.
func (s *stream) flush() bool {
	if s.buf.Len() == 0 {
		return true
	}
	if err := s.control.SetWriteDeadline(time.Now().Add(streamWriteTimeout)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return false
	}
	_, err := s.to.Write(s.buf.Bytes())
	s.buf.Reset()
	return err == nil && s.control.Flush() == nil
}
