package aws

import (
	"errors"
	"net/http"
	"strconv"

	"dms/facade/internal/apierror"
	"dms/facade/internal/gate"
	"dms/facade/internal/sns"
	"dms/facade/sqs"
	"dms/mapping/dms"
	"dms/tenancy"
	"dms/tenancy/accesskey"
)

// Protocol writes errors in the format of the AWS service that a request is for. The zero value writes those of SQS.
type Protocol struct {
	version string // API version of the request, once it is known
}

// WriteError implements gate.Protocol.
func (p *Protocol) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	translated, info := toSQSError(err), gate.InfoOf(r.Context())
	if p.version == sqs.SNSVersion {
		translated = toSNSError(err)
	}
	if info.Action == assumeRole && apierror.Is(err, dms.TokenInvalid) {
		translated.Kind = invalidIdentityToken
	}
	info.Code = translated.Code
	if translated.Status == http.StatusServiceUnavailable || translated.Status == http.StatusTooManyRequests {
		gate.SetErrorHeaders(w.Header(), translated.Status)
	}
	// SDKs take their delay from this header, in milliseconds. Vector retries a 400 or 403 only if it is present.
	if seconds, err := strconv.Atoi(w.Header().Get("Retry-After")); err == nil {
		w.Header().Set("X-Amz-Retry-After", strconv.Itoa(seconds*1000))
	}
	request := sqs.Request{JSON: sqs.IsJSON(r), Action: info.Action, Version: p.version}
	_ = request.WriteError(w, translated, info.RequestID) // the client may have disconnected
}

// toSQSError translates an error for SQS clients.
func toSQSError(err error) *sqs.Error {
	if translated, ok := errors.AsType[*sqs.Error](err); ok {
		return translated
	}
	row, message := apierror.Lookup(err)
	kind := sqsKind(row.Code, err)
	switch kind {
	case sqs.QueueDoesNotExist:
		return sqs.ErrNoQueue
	case expiredCredentials:
		message = "The security token included in the request is expired"
	case sqs.InvalidClientTokenId:
		message = "The security token included in the request is invalid."
	}
	return &sqs.Error{Kind: kind, Message: message}
}

// sqsKind returns the SQS error kind for an error code.
func sqsKind(code dms.Code, err error) sqs.Kind {
	switch code {
	case dms.QueueNotFound, dms.GroupNotFound:
		return sqs.QueueDoesNotExist
	case dms.QueueExists:
		return sqs.QueueNameExists
	case dms.HandleOfOther:
		return sqs.ReceiptHandleIsInvalid
	case dms.QuotaExceeded, dms.TooManyGroups, dms.ConsumeFailed:
		return sqs.OverLimit
	case dms.TooManyRequests:
		return sqs.RequestThrottled
	case dms.Unavailable, dms.ProjectFrozen:
		return sqs.ServiceUnavailable
	case dms.Internal:
		return sqs.InternalError
	case dms.TokenMissing:
		return sqs.MissingAuthenticationToken
	case dms.TokenExpired:
		return expiredIdentityToken
	case dms.SignatureBad:
		if _, expired := errors.AsType[*tenancy.SessionExpiredError](err); expired {
			return expiredCredentials
		}
		if errors.Is(err, accesskey.ErrSessionToken) {
			return sqs.InvalidClientTokenId
		}
		return sqs.SignatureKind(err)
	case dms.AccessDenied, dms.ProjectMismatch, dms.TokenInvalid:
		return sqs.AccessDenied
	}
	return sqs.InvalidParameterValue
}

// toSNSError translates an error for SNS clients.
func toSNSError(err error) *sqs.Error {
	translated := sns.Translate(toSQSError(err))
	switch {
	case apierror.Is(err, dms.GroupNotFound):
		translated.Message = "Subscription does not exist"
	case apierror.Is(err, dms.TooManyGroups):
		translated.Kind = sns.SubscriptionLimitExceeded
	case apierror.Is(err, dms.TooManyTags):
		return sns.ErrTooManyTags
	}
	return translated
}

// quotaAs gives a quota error the kind that SNS has for the limit. Other errors, and nil, are returned unchanged.
func quotaAs(kind sqs.Kind, err error) error {
	if apierror.Is(err, dms.QuotaExceeded) {
		return &sqs.Error{Kind: kind, Message: toSQSError(err).Message}
	}
	return err
}
