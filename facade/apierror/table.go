// Package apierror maps the service's errors to the HTTP statuses, codes and messages that clients see.
package apierror

import (
	"context"
	"errors"
	"strconv"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
)

// Row defines how one error code is shown to clients. Clients compare the numbers, so they must not change.
type Row struct {
	Code    errcode.Code
	Status  int
	Number  int
	prefix  string // precedes the number in error_code
	Message string // the default message
}

// Text returns the code in the form that current clients read, for example "DMS.10240017".
func (r Row) Text() string { return r.prefix + r.digits() }

// LegacyText returns the code for older clients: the number alone, or the whole code for gateway errors, whose numbers are not unique.
func (r Row) LegacyText() string {
	if r.prefix == gateway {
		return r.Text()
	}
	return r.digits()
}

func (r Row) digits() string {
	if r.prefix == gateway {
		return "0" + strconv.Itoa(r.Number) // gateway codes have four digits
	}
	return strconv.Itoa(r.Number)
}

const (
	service = "DMS."
	gateway = "APIGW."
)

// Rows returns the error table. Every errcode.Code has exactly one row.
func Rows() []Row {
	return []Row{
		{errcode.BadProjectID, 400, 10240005, service, "the project ID must be 32 lower-case hexadecimal digits"},
		{errcode.BadQueueID, 400, 10240015, service, "the queue ID is malformed"},
		{errcode.BadGroupID, 400, 10240016, service, "the consumer group ID is malformed"},
		{errcode.BadNameChars, 400, 10240007, service, "the name may contain only letters, digits, hyphens and underscores"},
		{errcode.BadQueueName, 400, 10240011, service, "the queue name must have 1 to 64 characters"},
		{errcode.BadGroupName, 400, 10240012, service, "the consumer group name must have 1 to 32 characters"},
		{errcode.BadDescription, 400, 10240013, service, "the description must have at most 160 characters"},
		{errcode.BadDescChars, 400, 10240010, service, "the description must not contain < or >"},
		{errcode.QueueExists, 400, 10240017, service, "a queue with this name already exists"},
		{errcode.GroupExists, 400, 10240018, service, "a consumer group with this name already exists in the queue"},
		{errcode.QueueNotFound, 404, 10240401, service, "the queue does not exist"},
		{errcode.GroupNotFound, 404, 10240405, service, "the consumer group does not exist"},
		{errcode.MessageNotFound, 404, 10240411, service, "the queue has no such message"},
		{errcode.JobNotFound, 404, 10240412, service, "the project has no such job"},
		{errcode.TooManyGroups, 400, 10240019, service, "the limit of consumer groups per queue is exceeded"},
		{errcode.QuotaExceeded, 400, 10240020, service, "the project's quota is exceeded"},
		{errcode.BadMaxConsume, 400, 10240022, service, "max_consume_count must be 1 to 100"},
		{errcode.BadRetention, 400, 10240027, service, "retention_hours must be a whole number from 1 to 336 (14d)"},
		{errcode.RetentionNotSet, 400, 10240028, service, "retention_hours cannot be set on creation: update the queue to change the default of 72 hours"},

		{errcode.BadManageBody, 400, 10240009, service, "the request body is invalid for this operation"},
		{errcode.BadMessageJSON, 400, 10540012, service, "the request body is not valid JSON"},
		{errcode.BadFields, 400, 10540001, service, "the request body has unsupported fields"},
		{errcode.BadRequest, 400, 10540010, service, "the request is invalid for this operation"},
		{errcode.BadParameters, 400, 10540014, service, "a URL parameter has an invalid value"},
		{errcode.MessageTooBig, 400, 10540011, service, "the messages are larger than 524288 bytes"},
		{errcode.BadMessageTag, 400, 10240004, service, "a message can have at most 3 tags, each of 1 to 64 letters, digits, hyphens and underscores"},
		{errcode.BadMessageTagMatch, 400, 10550035, service, `tag_type must be "or", "and" or "group"`},
		{errcode.BadMaxMessages, 400, 10240014, service, "max_msgs must be 1 to 10"},
		{errcode.BadTimeWait, 400, 10240021, service, "time_wait must be 1 to 60 seconds"},
		{errcode.BadAckWait, 400, 10542206, service, "ack_wait must be 0 to 43200 seconds (12h)"},
		{errcode.BadAckStatus, 400, 10540003, service, `status must be "success", "fail" or "release"`},
		{errcode.KeyReused, 409, 10240409, service, "the Idempotency-Key was used for another request less than two minutes ago: nothing was stored"},
		{errcode.TooLate, 409, 10240605, service, "too late to cancel: the message is no longer delayed"},

		{errcode.ConsumeFailed, 400, 10542204, service, "the tag filter differs from the group's, or the group has too many messages in flight"},
		{errcode.HandleOfOther, 400, 10540004, service, "the receipt handle (handler) belongs to another queue or consumer group"},
		{errcode.HandleOfOtherKind, 400, 10542205, service, "the receipt handle (handler) of a message was used for a dead letter, or vice versa"},
		{errcode.HandleInvalid, 400, 10542209, service, "the receipt handle (handler) is unknown, expired or already used"},

		{errcode.BadTagKey, 400, 10240035, service, "a tag key must have 1 to 36 characters"},
		{errcode.BadTagKeyChars, 400, 10240036, service, `a tag key must not contain control characters or any of = * < > \ , | /`},
		{errcode.BadTagValue, 400, 10240038, service, "a tag value must have at most 43 characters"},
		{errcode.BadTagValChars, 400, 10240039, service, `a tag value must not contain control characters or any of = * < > \ , | /`},
		{errcode.BadTagAction, 400, 10240040, service, `action must be "create" or "delete"`},
		{errcode.BadTagSearch, 400, 10240041, service, `action must be "filter" or "count"`},
		{errcode.BadTagLimit, 400, 10240042, service, "limit must be 1 to 1000"},
		{errcode.BadTagOffset, 400, 10240043, service, "offset must be 0 or more"},
		{errcode.TooManyTags, 400, 10240044, service, "a queue can have at most 10 tags"},
		{errcode.DuplicateTag, 400, 10240045, service, "a tag key is given twice"},
		{errcode.TagNotFound, 404, 10240426, service, "the queue has no tag with this key"},

		{errcode.AlarmNotFound, 404, 10240441, service, "the alarm does not exist"},

		{errcode.TokenInvalid, 401, 10240101, service, "the token is not valid"},
		{errcode.TokenExpired, 401, 10240102, service, "the token has expired"},
		{errcode.TokenMissing, 401, 10240103, service, "the request has no token or signature"},
		{errcode.ProjectMismatch, 401, 10240104, service, "the credential does not belong to this project"},
		{errcode.SignatureBad, 401, 301, gateway, "the signature of the request is not valid"},
		{errcode.AccessDenied, 403, 10240311, service, "the caller's role does not permit this operation"},

		{errcode.ProjectNotFound, 404, 10240406, service, "the project does not exist"},
		{errcode.ProjectExists, 409, 10240017, service, "the project already exists"},
		// These numbers are outside the ranges of the original API.
		{errcode.AccessKeyNotFound, 404, 10240601, service, "the access key does not exist"},
		{errcode.AccessKeyFixed, 403, 10240602, service, "the access key is defined in the configuration file and can only be changed there"},
		{errcode.TooManyAccessKeys, 400, 10240603, service, "a project can have at most 100 access keys"},
		{errcode.ProjectState, 409, 10240604, service, "the operation is not allowed while the project is held, frozen or being moved"},
		{errcode.ProjectFrozen, 503, 10250006, service, "the project is frozen by an operator, for example for a move; retry later"},

		{errcode.NoSuchRoute, 404, 10240406, service, "no API route matches this URL"},
		{errcode.MethodNotAllowed, 405, 10240406, service, "method not allowed for this URL"},
		{errcode.BadEncoding, 415, 10540010, service, "request bodies must not be compressed or otherwise encoded"},
		{errcode.TooManyRequests, 429, 10240407, service, "too many requests; retry later"},
		{errcode.Unavailable, 503, 10250005, service, "service temporarily unavailable; the request may have been applied; retry it"},
		{errcode.Internal, 500, 10250003, service, "internal error; report the request ID to the service operator"},
	}
}

var rowsByCode = func() map[errcode.Code]Row {
	byCode := make(map[errcode.Code]Row)
	for _, row := range Rows() {
		byCode[row.Code] = row
	}
	return byCode
}()

// Lookup returns the row of an error and the message for the client. No other function turns errors into HTTP statuses.
func Lookup(err error) (Row, string) {
	if errors.Is(err, tenancy.ErrFrozen) {
		err = &errcode.Error{Code: errcode.ProjectFrozen}
	}
	row := rowsByCode[errcode.Internal]
	e, ok := errors.AsType[*errcode.Error](err)
	if !ok {
		if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			row = rowsByCode[errcode.Unavailable] // the operation may have been applied
		}
		return row, row.Message
	}
	if known, ok := rowsByCode[e.Code]; ok {
		row = known
	}
	message := row.Message
	if e.Message != "" && row.Code == e.Code {
		message = e.Message
	}
	if e.Private != "" {
		message += ": " + e.Private
	}
	if e.At != "" {
		message = e.At + ": " + message
	}
	return row, message
}

// Cause returns the part of err that only operators may see, or nil.
func Cause(err error) error {
	if e, ok := errors.AsType[*errcode.Error](err); ok {
		return e.Err
	}
	return err
}

// Is reports whether err has the code.
func Is(err error, code errcode.Code) bool {
	coded, ok := errors.AsType[*errcode.Error](err)
	return ok && coded.Code == code
}

// Unavailable marks an error that has no code as retryable.
func Unavailable(err error) error {
	if _, ok := errors.AsType[*errcode.Error](err); ok {
		return err
	}
	return errcode.Wrap(errcode.Unavailable, err)
}

// SendTooLarge returns the error for a send that exceeds the size limit. size is in bytes, or 0 if it is unknown.
func SendTooLarge(size int64) error {
	if size == 0 {
		return errcode.Errorf(errcode.MessageTooBig, "the messages are larger than the limit of %d bytes", domain.MaxMessageSize)
	}
	return errcode.Errorf(errcode.MessageTooBig, "the size of the messages is %d bytes, larger than the limit of %d bytes", size, domain.MaxMessageSize)
}

// Shorten truncates user input that an error message quotes.
func Shorten(s string) string {
	const maximum = 64
	for i := range s {
		if i >= maximum {
			return s[:i] + "..."
		}
	}
	return s
}
