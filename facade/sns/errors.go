package sns

import (
	"strings"

	"dms/facade/sqs"
)

// The error kinds that SQS does not have.
var (
	InvalidParameter          = sqs.Kind{Code: "InvalidParameter", Status: 400}
	ParameterValueInvalid     = sqs.Kind{Code: "ParameterValueInvalid", Status: 400}
	ValidationError           = sqs.Kind{Code: "ValidationError", Status: 400}
	TagLimitExceeded          = sqs.Kind{Code: "TagLimitExceeded", Status: 400}
	AuthorizationError        = sqs.Kind{Code: "AuthorizationError", Status: 403}
	TopicLimitExceeded        = sqs.Kind{Code: "TopicLimitExceeded", Status: 403}
	SubscriptionLimitExceeded = sqs.Kind{Code: "SubscriptionLimitExceeded", Status: 403}
	FilterPolicyLimitExceeded = sqs.Kind{Code: "FilterPolicyLimitExceeded", Status: 403}
	NotFound                  = sqs.Kind{Code: "NotFound", Status: 404}
	ResourceNotFound          = sqs.Kind{Code: "ResourceNotFound", Status: 404}
	Throttled                 = sqs.Kind{Code: "Throttled", Status: 429}
	Throttling                = sqs.Kind{Code: "Throttling", Status: 429} // every SDK retries this, but not Throttled
)

// Invalid returns the error for an invalid parameter.
func Invalid(parameter, reason string, args ...any) error {
	return sqs.Errorf(InvalidParameter, "Invalid parameter: %s Reason: "+reason, append([]any{parameter}, args...)...)
}

// WithoutPrefix turns the message of Invalid into "parameter: reason", for the APIs that need not sound like SNS. It returns any
// other message unchanged.
func WithoutPrefix(message string) string {
	if rest, ok := strings.CutPrefix(message, "Invalid parameter: "); ok {
		return strings.Replace(rest, " Reason: ", ": ", 1)
	}
	return message
}

// Translate returns the SNS form of an error from code that is shared with SQS.
func Translate(e *sqs.Error) *sqs.Error {
	out := *e
	switch e.Kind {
	case sqs.QueueDoesNotExist:
		out.Kind, out.Message = NotFound, "Topic does not exist"
	case sqs.AccessDenied:
		out.Kind = AuthorizationError
	case sqs.RequestThrottled:
		out.Kind = Throttling
	case sqs.OverLimit:
		out.Kind = Throttled
	case sqs.InvalidParameterValue, sqs.InvalidAttributeValue, sqs.MissingParameter, sqs.QueueNameExists:
		out.Kind = InvalidParameter
	default:
		out.Code = strings.TrimPrefix(e.Code, "AWS.SimpleQueueService.")
	}
	return &out
}
