package service

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"time"

	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

const (
	// drainGrace is how long a node that is shutting down may still check that the queue and the group exist.
	drainGrace = 500 * time.Millisecond
	// pollSlack is how much longer than the consumer's wait a request may take. It is long enough for JetStream to elect a leader.
	pollSlack = 15 * time.Second
)

var errDraining = errors.New("the node is shutting down")

// Send sends to c.Queue for all APIs. While the disks are full, only the retry of a stored send succeeds: if it were
// rejected until its deduplication window has passed, the client would store the messages twice.
func (s *Service) Send(c *middleware.Call, req domain.Send) ([]domain.Sent, error) {
	req.Rejection = s.Gate.CheckRoom(c)
	if req.Rejection != nil && !req.Deduplicated() {
		return nil, req.Rejection
	}
	keepTrace(c.Request.Header, req.Messages)
	begin := time.Now()
	ctx := s.Meter.StartSend(c.Context(), req.Messages)
	var sent []domain.Sent
	var err error
	if c.Shared() {
		sent, err = s.sendShared(ctx, c, req)
	} else {
		sent, err = s.Broker.Send(ctx, c.Queue, req)
	}
	s.Meter.RecordSend(ctx, c.Queue, req, begin, sent, err)
	if req.Rejection != nil && err == nil {
		c.Writer.Header().Del("Retry-After")
	}
	return sent, err
}

// CancelMessage cancels a delayed message of c.Queue for all APIs. Another project can cancel only the messages that it has sent.
func (s *Service) CancelMessage(c *middleware.Call, id domain.MessageID) error {
	if c.Shared() {
		return s.Broker.CancelSharedMessage(c.Context(), c.Queue, id, s.Account(c))
	}
	return s.Broker.CancelMessage(c.Context(), c.Queue, id)
}

// CheckSettings calls accepts with the cached settings of c.Queue. If it rejects anything, it calls it again with the current
// settings, because another node may have changed or recreated the queue. It returns the settings of the last call.
func (s *Service) CheckSettings(c *middleware.Call, accepts func(domain.Queue) bool) (domain.Queue, error) {
	q, _, err := s.Broker.SQSQueue(c.Context(), c.Queue)
	if err != nil || accepts(q) {
		return q, err
	}
	if q, _, err = s.Broker.CurrentSQSQueue(c.Context(), c.Queue); err == nil {
		accepts(q)
	}
	return q, err
}

// Deliver waits for messages of the call's group and passes them to write. If the client does not receive them, they are requeued.
func (s *Service) Deliver(c *middleware.Call, rec domain.Receive, write func([]domain.Delivery) error) error {
	client := c.Context()
	cancel, err := c.SetTimeout(rec.Wait + pollSlack)
	if err != nil {
		return err
	}
	defer cancel()
	// A node that is shutting down stops waiting for messages. It still has drainGrace to check that the queue and the group
	// exist; after that the response is 503.
	rec.Until = s.Draining.Done()
	ctx, stop := context.WithCancelCause(c.Context())
	defer stop(nil)
	defer context.AfterFunc(s.Draining, func() {
		ending := time.AfterFunc(drainGrace, func() { stop(errDraining) })
		context.AfterFunc(ctx, func() { ending.Stop() })
	})()

	begin := time.Now()
	var batch domain.Batch
	if c.Shared() {
		batch, err = s.receiveShared(ctx, c, rec)
	} else {
		batch, err = s.Broker.Receive(ctx, c.Group, rec)
	}
	s.Meter.RecordReceive(ctx, c.Group, rec.Kind, begin, batch.Deliveries, err)
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errDraining):
		return errcode.Wrap(errcode.Unavailable, err)
	case err != nil:
		return err
	case len(batch.Deliveries) == 0:
		_ = write(nil) // the client may have disconnected
		return nil
	}
	// Requeue messages that were not sent, also after a panic.
	delivered := false
	defer func() {
		if !delivered && batch.Return != nil {
			batch.Return()
		}
	}()
	if err := client.Err(); err != nil {
		return errcode.Wrap(errcode.Unavailable, err)
	}
	if err := s.checkStillConsumes(c); err != nil {
		return err
	}
	err = write(batch.Deliveries)
	if err == nil {
		// Flush returns an error if the connection is broken.
		err = http.NewResponseController(c.Writer).Flush()
	}
	delivered = err == nil || errors.Is(err, http.ErrNotSupported)
	if !delivered {
		c.Info.RecordUndelivered(err)
	}
	return nil
}

// checkStillConsumes checks that the caller of a poll may still receive messages from the call's queue.
func (s *Service) checkStillConsumes(c *middleware.Call) error {
	caller, err := s.Gate.CurrentCaller(c)
	if err != nil {
		return err
	}
	if !c.Grants(caller, tenancy.Consume, c.Queue.Queue) {
		return &errcode.Error{Code: errcode.AccessDenied}
	}
	return c.Enforce(c.Queue.Queue, policy.Receive)
}

// sampledParent matches a W3C traceparent of version 0 with the sampled flag, and zeroID one with an invalid ID.
var (
	sampledParent = regexp.MustCompile(`^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f][13579bdf]$`)
	zeroID        = regexp.MustCompile(`-0{32}-|-0{16}-`)
)

// keepTrace stores the sender's trace context, so HTTP targets get it without trace export. An exporting node substitutes its span.
func keepTrace(h http.Header, messages []domain.Message) {
	if parent := h.Get("Traceparent"); parent != "" && sampledParent.MatchString(parent) && !zeroID.MatchString(parent) {
		for i := range messages {
			messages[i].Trace = parent
		}
	}
}
