package rest

import (
	"net/http"
	"unicode/utf8"

	"dms/facade/api"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/mapping/domain"
)

func (a *Adapter) listBlockedKeys(c *middleware.Call) error {
	found, err := a.Broker.BlockedKeys(c.Context(), c.Group)
	if err != nil {
		return err
	}
	list := api.BlockedKeys{Total: found.Total, Keys: make([]api.BlockedKey, len(found.Keys))}
	for i, k := range found.Keys {
		list.Keys[i] = api.BlockedKey{
			Key: k.Key, Sequence: k.Sequence, ID: string(k.ID), Failures: k.Failures, LastError: k.LastError, Behind: k.Behind,
			Since: timestamp(k.Since), InFlight: k.InFlight, Next: timestampOrNil(k.Next),
		}
	}
	if !found.LastFailure.IsZero() {
		list.LastFailure = &api.Failure{At: timestamp(found.LastFailure), Reason: found.LastError}
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) listCauses(c *middleware.Call) error {
	group := queryGroup(c, "group_id")
	if c.Query.Err != nil {
		return c.Query.Err
	}
	holders, err := a.svc.Holders(c, group)
	if err != nil {
		return err
	}
	found, err := a.Broker.DeadLetterCauses(c.Context(), c.Queue, group, holders...)
	if err != nil {
		return err
	}
	list := api.Causes{Causes: make([]api.Cause, len(found.Causes)), Counted: found.Counted, Other: found.Counted, Complete: found.Complete}
	for i, cause := range found.Causes {
		list.Causes[i] = api.Cause{Cause: cause.Cause, Count: cause.Count, Example: cause.Example, Last: timestamp(cause.Last)}
		list.Other -= cause.Count
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) cancelMessage(c *middleware.Call) error {
	id, err := parseMessageID(c.Item)
	if err == nil {
		err = a.svc.CancelMessage(c, id)
	}
	return noContent(c, err)
}

func (a *Adapter) skipMessage(c *middleware.Call) error {
	seq, _, err := parseWithdrawal[struct{}](c)
	if err != nil {
		return err
	}
	return noContent(c, a.Broker.SkipMessage(c.Context(), c.Group, seq))
}

func (a *Adapter) deadLetterMessage(c *middleware.Call) error {
	seq, req, err := parseWithdrawal[api.Withdrawal](c)
	if err != nil {
		return err
	}
	if utf8.RuneCountInString(req.Reason) > domain.MaxReason {
		return invalidf("reason must have at most %d characters", domain.MaxReason)
	}
	// Otherwise the caller could read any message by redriving it to another queue.
	if err := c.CheckData(middleware.MovesMessages, c.Queue.Queue, "dead-lettering a message"); err != nil {
		return err
	}
	return noContent(c, a.Broker.DeadLetterMessage(c.Context(), c.Group, seq, req.Reason))
}

// parseWithdrawal reads the optional body, and adds the sequence in the URL to the audit record.
func parseWithdrawal[T any](c *middleware.Call) (seq uint64, req T, err error) {
	if seq, err = parseSequence("the sequence in the URL", c.Item); err == nil && len(c.Body) > 0 {
		req, err = decode.Body[T](c.Body)
	}
	c.Info.Object.Sequence = seq
	return seq, req, err
}
