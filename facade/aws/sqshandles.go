package aws

import (
	"slices"
	"time"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// useHandles deletes messages or changes their visibility, and returns an error or nil for each.
func (a *Adapter) useHandles(c *middleware.Call, all []sqs.HandleInput, remove bool) ([]error, error) {
	_, group, err := a.o.SQS.SQSQueue(c.Context(), c.Queue)
	if err != nil {
		return nil, err
	}
	rejected, err := a.useHandlesOf(c, group, all, remove)
	if slices.ContainsFunc(rejected, func(err error) bool { return apierror.Is(err, errcode.HandleOfOther) }) {
		// Another node may have created the group, or recreated the queue.
		var current domain.GroupID
		if _, current, err = a.o.SQS.CurrentSQSQueue(c.Context(), c.Queue); err == nil && current != group {
			rejected, err = a.useHandlesOf(c, current, all, remove)
		}
	}
	if err != nil {
		return nil, err
	}
	for i, why := range rejected {
		rejected[i] = handleError(all[i], why, remove)
	}
	return rejected, nil
}

// useHandlesOf is useHandles for a given group, and does not translate the errors.
func (a *Adapter) useHandlesOf(c *middleware.Call, group domain.GroupID, all []sqs.HandleInput, remove bool) ([]error, error) {
	rejected := make([]error, len(all))
	uses, indexes := make([]domain.HandleUse, 0, len(all)), make([]int, 0, len(all))
	for i, in := range all {
		use := domain.HandleUse{Handle: domain.Handle(in.ReceiptHandle), Delete: remove}
		switch {
		case in.ReceiptHandle == "":
			rejected[i] = sqs.Errorf(sqs.MissingParameter, "The request must contain the parameter ReceiptHandle.")
		case !remove && in.VisibilityTimeout == nil:
			rejected[i] = sqs.Errorf(sqs.MissingParameter, "The request must contain the parameter VisibilityTimeout.")
		case group == "":
			rejected[i] = &errcode.Error{Code: errcode.HandleOfOther}
		}
		if !remove && rejected[i] == nil {
			var seconds int
			seconds, rejected[i] = in.VisibilityTimeout.Within("VisibilityTimeout", 0, maxVisibilityTimeout, 0)
			use.Hide = time.Duration(seconds) * time.Second
		}
		if rejected[i] == nil {
			uses, indexes = append(uses, use), append(indexes, i)
		}
	}
	if len(uses) == 0 {
		return rejected, nil
	}
	results, err := a.o.SQS.UseHandles(c.Context(), domain.GroupRef{QueueRef: c.Queue, Group: group}, uses)
	if err != nil {
		return nil, err
	}
	for i, why := range results {
		rejected[indexes[i]] = why
	}
	return rejected, nil
}

// handleError translates the error of a receipt handle for SQS clients.
func handleError(in sqs.HandleInput, err error, remove bool) error {
	switch {
	case apierror.Is(err, errcode.HandleOfOther):
		return sqs.Errorf(sqs.ReceiptHandleIsInvalid, "The input receipt handle %q is not a valid receipt handle.", apierror.Shorten(in.ReceiptHandle))
	case apierror.Is(err, errcode.HandleInvalid) && remove:
		return sqs.Errorf(sqs.InvalidParameterValue, "Value %s for parameter ReceiptHandle is invalid. Reason: The receipt handle has expired.", in.ReceiptHandle)
	case apierror.Is(err, errcode.HandleInvalid):
		return sqs.Errorf(sqs.InvalidParameterValue, "Value %s for parameter ReceiptHandle is invalid. Reason: Message does not exist or is not available for visibility timeout change.", in.ReceiptHandle)
	case apierror.Is(err, errcode.BadAckWait):
		return sqs.Errorf(sqs.InvalidParameterValue, "Value %d for parameter VisibilityTimeout is invalid. Reason: Total VisibilityTimeout for the message is beyond the limit [%d seconds]", *in.VisibilityTimeout, maxVisibilityTimeout)
	}
	return err
}

// useHandle is useHandles for a request with one message.
func (a *Adapter) useHandle(c *middleware.Call, in sqs.HandleInput, remove bool) (any, error) {
	rejected, err := a.useHandles(c, []sqs.HandleInput{in}, remove)
	if err != nil {
		return nil, err
	}
	return nil, rejected[0]
}

func (a *Adapter) deleteMessage(c *middleware.Call, in sqs.HandleInput) (any, error) {
	return a.useHandle(c, in, true)
}

func (a *Adapter) changeVisibility(c *middleware.Call, in sqs.HandleInput) (any, error) {
	return a.useHandle(c, in, false)
}

// useHandleBatch is useHandles for a batch.
func (a *Adapter) useHandleBatch(c *middleware.Call, in sqs.BatchInput[sqs.HandleInput], remove bool) (done []sqs.Done, failed []sqs.Failed, err error) {
	if err := sqs.CheckBatch(in.Entries, func(e sqs.HandleInput) string { return e.ID }); err != nil {
		return nil, nil, err
	}
	rejected, err := a.useHandles(c, in.Entries, remove)
	if err != nil {
		return nil, nil, err
	}
	for i, e := range in.Entries {
		if rejected[i] != nil {
			failed = append(failed, toSQSError(rejected[i]).Fail(e.ID))
		} else {
			done = append(done, sqs.Done{ID: e.ID})
		}
	}
	return done, failed, nil
}

func (a *Adapter) deleteMessageBatch(c *middleware.Call, in sqs.BatchInput[sqs.HandleInput]) (any, error) {
	done, failed, err := a.useHandleBatch(c, in, true)
	return sqs.DeleteResult{Successful: done, Failed: failed}, err
}

func (a *Adapter) changeVisibilityBatch(c *middleware.Call, in sqs.BatchInput[sqs.HandleInput]) (any, error) {
	done, failed, err := a.useHandleBatch(c, in, false)
	return sqs.ChangeResult{Successful: done, Failed: failed}, err
}
