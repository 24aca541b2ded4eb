// Package awserr has the errors of the SQS, SNS and STS APIs. The rules of queues and topics return them too, because AWS clients
// depend on their exact kinds and texts. For the other APIs, each is an errcode.Error.
package awserr

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// Kind is a kind of error. Clients identify it by its shape in the JSON protocol, and by its code in both protocols.
type Kind struct {
	Shape, Code string
	Status      int
}

// SQSPrefix starts some of the codes of SQS.
const SQSPrefix = "AWS.SimpleQueueService."

func simple(shape string) Kind { return Kind{shape, shape, http.StatusBadRequest} }

func long(shape string) Kind { return Kind{shape, SQSPrefix + shape, http.StatusBadRequest} }

// The error kinds of SQS. The other services use them for the failures that they share.
var (
	QueueDoesNotExist          = Kind{"QueueDoesNotExist", SQSPrefix + "NonExistentQueue", 400}
	QueueNameExists            = Kind{"QueueNameExists", "QueueAlreadyExists", 400}
	OverLimit                  = Kind{"OverLimit", "OverLimit", 403}
	ResourceNotFound           = Kind{"ResourceNotFoundException", "ResourceNotFoundException", 404}
	EmptyBatchRequest          = long("EmptyBatchRequest")
	TooManyEntriesInBatch      = long("TooManyEntriesInBatchRequest")
	BatchEntryIdsNotDistinct   = long("BatchEntryIdsNotDistinct")
	InvalidBatchEntryId        = long("InvalidBatchEntryId")
	BatchRequestTooLong        = long("BatchRequestTooLong")
	MessageNotInflight         = long("MessageNotInflight")
	UnsupportedOperation       = long("UnsupportedOperation")
	ReceiptHandleIsInvalid     = simple("ReceiptHandleIsInvalid")
	InvalidAttributeName       = simple("InvalidAttributeName")
	InvalidAttributeValue      = simple("InvalidAttributeValue")
	InvalidMessageContents     = simple("InvalidMessageContents")
	InvalidAddress             = simple("InvalidAddress")
	InvalidParameterValue      = Kind{"InvalidParameterValueException", "InvalidParameterValue", 400}
	MissingParameter           = Kind{"MissingRequiredParameterException", "MissingParameter", 400}
	MissingAction              = simple("MissingAction")
	InvalidAction              = simple("InvalidAction")
	UnknownOperation           = simple("UnknownOperationException")
	RequestThrottled           = Kind{"RequestThrottled", "RequestThrottled", 429} // by default, boto3 retries this code only with another status than 400
	ServiceUnavailable         = Kind{"ServiceUnavailable", "ServiceUnavailable", 503}
	InternalError              = Kind{"InternalError", "InternalError", 500}
	MissingAuthenticationToken = Kind{"MissingAuthenticationToken", "MissingAuthenticationToken", 403}
	InvalidClientTokenId       = Kind{"InvalidClientTokenId", "InvalidClientTokenId", 403}
	SignatureDoesNotMatch      = Kind{"SignatureDoesNotMatch", "SignatureDoesNotMatch", 403}
	RequestExpired             = Kind{"RequestExpired", "RequestExpired", 403}
	AccessDenied               = Kind{"AccessDeniedException", "AccessDenied", 403}
)

// The error kinds of SNS.
var (
	InvalidParameter          = Kind{Code: "InvalidParameter", Status: 400}
	ParameterValueInvalid     = Kind{Code: "ParameterValueInvalid", Status: 400}
	ValidationError           = Kind{Code: "ValidationError", Status: 400}
	TagLimitExceeded          = Kind{Code: "TagLimitExceeded", Status: 400}
	AuthorizationError        = Kind{Code: "AuthorizationError", Status: 403}
	TopicLimitExceeded        = Kind{Code: "TopicLimitExceeded", Status: 403}
	SubscriptionLimitExceeded = Kind{Code: "SubscriptionLimitExceeded", Status: 403}
	FilterPolicyLimitExceeded = Kind{Code: "FilterPolicyLimitExceeded", Status: 403}
	NotFound                  = Kind{Code: "NotFound", Status: 404}
	TaggedTopicNotFound       = Kind{Code: "ResourceNotFound", Status: 404}
	Throttled                 = Kind{Code: "Throttled", Status: 429}
	Throttling                = Kind{Code: "Throttling", Status: 429} // every SDK retries this, but not Throttled
)

// The error kinds of the token exchange and of temporary credentials.
var (
	InvalidIdentityToken = Kind{Code: "InvalidIdentityToken", Status: http.StatusBadRequest}
	ExpiredIdentityToken = Kind{Code: "ExpiredTokenException", Status: http.StatusBadRequest}
	ExpiredCredentials   = Kind{Shape: "ExpiredTokenException", Code: "ExpiredToken", Status: http.StatusForbidden}
	RequestTimeout       = Kind{Shape: "RequestTimeout", Code: "RequestTimeout", Status: http.StatusBadRequest}
)

// Errors with a fixed text.
var (
	ErrUnknownOperation = &Error{UnknownOperation, "The operation is not known."}
	ErrNoQueue          = &Error{QueueDoesNotExist, "The specified queue does not exist."}
	ErrTooManyTags      = Errorf(TagLimitExceeded, "A topic can have at most %d tags.", domain.MaxSQSTags)
)

// Error is an error as AWS clients receive it.
type Error struct {
	Kind
	Message string
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Unwrap returns the error as the other APIs report it: as an invalid request, without the wording of Invalid.
func (e *Error) Unwrap() error {
	message := e.Message
	if rest, ok := strings.CutPrefix(message, "Invalid parameter: "); ok {
		message = strings.Replace(rest, " Reason: ", ": ", 1)
	}
	return &errcode.Error{Code: errcode.BadManageBody, Message: message, Err: origin{e}}
}

// origin is the cause of an unwrapped Error. It keeps the kind available to errors.As after a lower layer has reduced the Error
// to its errcode.Error. Unwrapping to the Error would form a cycle.
type origin struct{ err *Error }

func (o origin) Error() string { return o.err.Error() }

func (o origin) As(target any) bool {
	found, ok := target.(**Error)
	if ok {
		*found = o.err
	}
	return ok
}

// maxQuoted is how many bytes of a value an error message repeats.
const maxQuoted = 1024

// Errorf returns an error of a kind. It truncates long string arguments, which may come from the request.
func Errorf(k Kind, format string, args ...any) *Error {
	args = slices.Clone(args)
	for i, arg := range args {
		if text, ok := arg.(string); ok && len(text) > maxQuoted {
			args[i] = strings.ToValidUTF8(text[:maxQuoted], "") + "..."
		}
	}
	return &Error{k, fmt.Sprintf(format, args...)}
}

// Invalid returns the SNS error for an invalid parameter.
func Invalid(parameter, reason string, args ...any) error {
	return Errorf(InvalidParameter, "Invalid parameter: %s Reason: "+reason, append([]any{parameter}, args...)...)
}

// Sender reports whether the request is at fault.
func (k Kind) Sender() bool { return k.Status < http.StatusInternalServerError }

// Fault returns "Sender" or "Receiver".
func (k Kind) Fault() string {
	if k.Sender() {
		return "Sender"
	}
	return "Receiver"
}
