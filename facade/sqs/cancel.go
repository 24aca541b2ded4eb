package sqs

import (
	"bytes"
	"slices"
	"strings"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// cancelPrefix and a message ID are the receipt handle with which DeleteMessage cancels a delayed message. No other handle, queue name
// or entry ID can contain it.
const cancelPrefix = "DMS.Cancel:"

// cancellation is the variant of a deletion that needs the permission to send.
func cancellation(handle aws.Handler) *aws.Variant {
	return &aws.Variant{Operation: middleware.CancelOperation, Needs: tenancy.Produce, Selects: cancels, Handle: handle}
}

// cancels selects a request without decoding it. The handler rejects every handle that lacks the prefix.
func cancels(r aws.Request) bool {
	for _, values := range r.Form {
		if slices.ContainsFunc(values, func(value string) bool { return strings.HasPrefix(value, cancelPrefix) }) {
			return true
		}
	}
	return bytes.Contains(r.Body, []byte(cancelPrefix))
}

func (a adapter) cancelMessage(c *middleware.Call, in HandleInput) (any, error) {
	text, ok := strings.CutPrefix(in.ReceiptHandle, cancelPrefix)
	id, err := domain.ParseMessageID(strings.ToLower(text))
	if !ok || err != nil {
		return nil, awserr.Errorf(awserr.ReceiptHandleIsInvalid, "In a request that cancels, each receipt handle must be %s and a message ID.", cancelPrefix)
	}
	return nil, a.svc.CancelMessage(c, id)
}

func (a adapter) cancelMessageBatch(c *middleware.Call, in BatchInput[HandleInput]) (any, error) {
	if err := aws.CheckBatch(in.Entries, func(e HandleInput) string { return e.ID }); err != nil {
		return nil, err
	}
	var result DeleteResult
	for _, e := range in.Entries {
		switch _, err := a.cancelMessage(c, e); {
		case err == nil:
			result.Successful = append(result.Successful, Done{ID: e.ID})
		case apierror.Is(err, errcode.QueueNotFound):
			return nil, err
		default:
			result.Failed = append(result.Failed, aws.Fail(e.ID, aws.Translate(err)))
		}
	}
	return result, nil
}
