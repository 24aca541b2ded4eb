package rest

import (
	"net/http"
	"slices"
	"time"
	"unicode/utf8"

	"dms/facade/api"
	"dms/facade/apierror"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy/base/errcode"
)

// maxAcks is how many deliveries one request may acknowledge. Consumers may settle several batches at once.
const maxAcks = domain.MaxBulkReceive

// acknowledge settles deliveries. The response counts the leading entries that were settled; the rest count as failed. With
// "independent", it has a result for each entry.
func (a *Adapter) acknowledge(c *middleware.Call, kind domain.Kind) error {
	entries, independent, err := parseAcks(c.Body)
	if err != nil {
		return err
	}
	if c.Shared() && slices.ContainsFunc(entries, func(e domain.Ack) bool { return !e.Success }) {
		if err := checkSharedRequeue(c, entries); err != nil {
			return err
		}
	}
	if kind == domain.Dead && slices.ContainsFunc(entries, isStoredLetter) {
		return a.acknowledgeStored(c, entries, independent)
	}
	if independent {
		return a.acknowledgeEach(c, kind, entries)
	}
	settled := 0
	if len(entries) > 0 {
		settled, err = a.Broker.Acknowledge(c.Context(), c.Group, kind, entries)
		if err != nil {
			return err
		}
	}
	return c.JSON(http.StatusOK, api.AckResult{Success: settled, Fail: len(entries) - settled})
}

// checkSharedRequeue allows another project to fail or release messages only as SQS does.
func checkSharedRequeue(c *middleware.Call, entries []domain.Ack) error {
	if slices.ContainsFunc(entries, func(e domain.Ack) bool { return e.Reason != "" }) {
		return errcode.Errorf(errcode.BadFields, "reason cannot be stored in the queue of another project")
	}
	return c.Enforce(c.Queue.Queue, policy.Named("ChangeMessageVisibility"))
}

func (a *Adapter) acknowledgeEach(c *middleware.Call, kind domain.Kind, entries []domain.Ack) error {
	response := api.AckResult{Results: make([]api.AckOutcome, len(entries))}
	if len(entries) > 0 {
		rejected, err := a.Broker.AcknowledgeEach(c.Context(), c.Group, kind, entries)
		if err != nil {
			return err
		}
		for i, err := range rejected {
			if err == nil {
				response.Success++
				response.Results[i].Status = "success"
				continue
			}
			response.Fail++
			row, message := apierror.Lookup(err)
			response.Results[i] = api.AckOutcome{Status: "fail", Code: row.Text(), Message: message}
		}
	}
	return c.JSON(http.StatusOK, response)
}

func isStoredLetter(entry domain.Ack) bool {
	_, ok := api.ParseStoredLetter(string(entry.Handle))
	return ok
}

// acknowledgeStored settles dead letters in one dead-letter queue, which their consumer has peeked at instead of receiving them.
func (a *Adapter) acknowledgeStored(c *middleware.Call, entries []domain.Ack, independent bool) error {
	first, _ := api.ParseStoredLetter(string(entries[0].Handle))
	sequences := make([]uint64, len(entries))
	for i, entry := range entries {
		letter, ok := api.ParseStoredLetter(string(entry.Handle))
		if !ok || letter.Queue != first.Queue {
			return errcode.Errorf(errcode.HandleInvalid, "a request that names messages of a dead-letter queue cannot have other handlers")
		}
		if !entry.Success {
			return errcode.Errorf(errcode.BadAckStatus, `a message of a dead-letter queue is not in flight, so its status must be "success"`)
		}
		sequences[i] = letter.Sequence
	}
	if err := a.svc.AcknowledgeStored(c, domain.QueueID(first.Queue), sequences); err != nil {
		return err
	}
	response := api.AckResult{Success: len(entries)}
	if independent {
		response.Results = slices.Repeat([]api.AckOutcome{{Status: "success"}}, len(entries))
	}
	return c.JSON(http.StatusOK, response)
}

func parseAcks(body []byte) (entries []domain.Ack, independent bool, err error) {
	req, err := decode.MessageBody[api.Acks](body)
	switch {
	case err != nil:
		return nil, false, err
	case req.Entries == nil:
		return nil, false, errcode.Errorf(errcode.BadFields, "message is missing")
	case len(req.Entries) > maxAcks:
		return nil, false, errTooManyEntries
	}
	entries, err = decode.Each("message", req.Entries, parseAck)
	return entries, req.Independent, err
}

var (
	errTooManyEntries = errcode.Errorf(errcode.BadRequest, "message must have at most %d elements", maxAcks)
	errNoHandler      = errcode.Errorf(errcode.BadFields, "an element of message has no handler")
)

// parseAck validates one entry; without a status it is a success.
func parseAck(in api.Ack) (domain.Ack, error) {
	status, delay := api.ValueOr(in.Status, "success"), time.Duration(api.Value(in.Delay))*time.Second
	entry := domain.Ack{Handle: domain.Handle(in.Handler), Success: status == "success", Released: status == "release", Delay: delay, Reason: api.Value(in.Reason)}
	switch {
	case !entry.Success && !entry.Released && status != "fail":
		return entry, errcode.Errorf(errcode.BadAckStatus, `status is %q, must be "success", "fail" or "release"`, apierror.Shorten(status))
	case delay < 0 || delay > domain.MaxHold:
		return entry, errcode.Errorf(errcode.BadFields, "delay must be a whole number of seconds from 0 to %d (12h)", domain.MaxHold/time.Second)
	case in.Reason != nil && (entry.Reason == "" || utf8.RuneCountInString(entry.Reason) > domain.MaxReason):
		return entry, errcode.Errorf(errcode.BadFields, "reason must have 1 to %d characters", domain.MaxReason)
	case entry.Handle == "":
		return entry, errNoHandler
	case in.Delay != nil && entry.Success, in.Reason != nil && status != "fail":
		return entry, errcode.Errorf(errcode.BadFields, `delay requires status "fail" or "release"; reason requires status "fail"`)
	}
	return entry, nil
}

func (a *Adapter) extend(c *middleware.Call, kind domain.Kind) error {
	req, err := decode.MessageBody[api.Extensions](c.Body)
	switch {
	case err != nil:
		return err
	case len(req.Entries) == 0:
		return errcode.Errorf(errcode.BadFields, "message must have 1 to %d elements", maxAcks)
	case len(req.Entries) > maxAcks:
		return errTooManyEntries
	}
	wanted, err := decode.Each("message", req.Entries, func(e api.Extension) (domain.Extend, error) {
		if e.Handler == "" {
			return domain.Extend{}, errNoHandler
		}
		return domain.Extend{Handle: domain.Handle(e.Handler), AckWait: time.Duration(e.AckWait) * time.Second}, nil
	})
	if err != nil {
		return err
	}
	handles, err := a.Broker.Extend(c.Context(), c.Group, kind, wanted)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, api.Extensions{Entries: convert(handles, func(h domain.Handle) api.Extension { return api.Extension{Handler: string(h)} })})
}
