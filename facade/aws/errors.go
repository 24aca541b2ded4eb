package aws

import (
	"errors"
	"net/http"
	"strconv"

	"dms/facade/apierror"
	"dms/facade/middleware"
	"dms/facade/sns"
	"dms/facade/sqs"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/errcode"
)

// Protocol writes errors in the format of the AWS service that a request is for. The zero value writes those of SQS.
type Protocol struct {
	version string // API version of the request, once it is known
}

// WriteError implements middleware.Protocol.
func (p *Protocol) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	translated, info := toSQSError(err), middleware.InfoOf(r.Context())
	if p.version == sqs.SNSVersion {
		translated = toSNSError(err)
	}
	if info.Action == assumeRole && apierror.Is(err, errcode.TokenInvalid) {
		translated.Kind = invalidIdentityToken
	}
	info.Code = translated.Code
	if translated.Status == http.StatusServiceUnavailable || translated.Status == http.StatusTooManyRequests {
		middleware.SetErrorHeaders(w.Header(), translated.Status)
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
func sqsKind(code errcode.Code, err error) sqs.Kind {
	switch code {
	case errcode.QueueNotFound, errcode.GroupNotFound:
		return sqs.QueueDoesNotExist
	case errcode.QueueExists:
		return sqs.QueueNameExists
	case errcode.HandleOfOther:
		return sqs.ReceiptHandleIsInvalid
	case errcode.QuotaExceeded, errcode.TooManyGroups, errcode.ConsumeFailed:
		return sqs.OverLimit
	case errcode.TooManyRequests:
		return sqs.RequestThrottled
	case errcode.Unavailable, errcode.ProjectFrozen:
		return sqs.ServiceUnavailable
	case errcode.Internal:
		return sqs.InternalError
	case errcode.TokenMissing:
		return sqs.MissingAuthenticationToken
	case errcode.TokenExpired:
		return expiredIdentityToken
	case errcode.SignatureBad:
		if _, expired := errors.AsType[*tenancy.SessionExpiredError](err); expired {
			return expiredCredentials
		}
		if errors.Is(err, accesskey.ErrSessionToken) {
			return sqs.InvalidClientTokenId
		}
		return sqs.SignatureKind(err)
	case errcode.AccessDenied, errcode.ProjectMismatch, errcode.TokenInvalid:
		return sqs.AccessDenied
	}
	return sqs.InvalidParameterValue
}

// toSNSError translates an error for SNS clients.
func toSNSError(err error) *sqs.Error {
	translated := sns.Translate(toSQSError(err))
	switch {
	case apierror.Is(err, errcode.GroupNotFound):
		translated.Message = "Subscription does not exist"
	case apierror.Is(err, errcode.TooManyGroups):
		translated.Kind = sns.SubscriptionLimitExceeded
	case apierror.Is(err, errcode.TooManyTags):
		return sns.ErrTooManyTags
	}
	return translated
}

// quotaAs gives a quota error the kind that SNS has for the limit. Other errors, and nil, are returned unchanged.
func quotaAs(kind sqs.Kind, err error) error {
	if apierror.Is(err, errcode.QuotaExceeded) {
		return &sqs.Error{Kind: kind, Message: toSQSError(err).Message}
	}
	return err
}
