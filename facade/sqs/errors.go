package sqs

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"dms/tenancy/auth/accesskey"
)

// Kind is a kind of error. Clients go by its shape in the JSON protocol, and by its code in both.
type Kind struct {
	Shape, Code string
	Status      int
}

const (
	requestHeader = "X-Amzn-Requestid"

	prefix    = "AWS.SimpleQueueService."
	namespace = "http://queue.amazonaws.com/doc/2012-11-05/"
)

func simple(shape string) Kind { return Kind{shape, shape, http.StatusBadRequest} }
func long(shape string) Kind   { return Kind{shape, prefix + shape, http.StatusBadRequest} }

// The kinds of errors that there are.
var (
	QueueDoesNotExist                = Kind{"QueueDoesNotExist", prefix + "NonExistentQueue", 400}
	QueueNameExists                  = Kind{"QueueNameExists", "QueueAlreadyExists", 400}
	OverLimit                        = Kind{"OverLimit", "OverLimit", 403}
	ResourceNotFound                 = Kind{"ResourceNotFoundException", "ResourceNotFoundException", 404}
	EmptyBatchRequest                = long("EmptyBatchRequest")
	TooManyEntriesInBatch            = long("TooManyEntriesInBatchRequest")
	BatchEntryIdsNotDistinct         = long("BatchEntryIdsNotDistinct")
	InvalidBatchEntryId              = long("InvalidBatchEntryId")
	BatchRequestTooLong              = long("BatchRequestTooLong")
	MessageNotInflight               = long("MessageNotInflight")
	UnsupportedOperation             = long("UnsupportedOperation")
	ReceiptHandleIsInvalid           = simple("ReceiptHandleIsInvalid")
	InvalidAttributeName             = simple("InvalidAttributeName")
	InvalidAttributeValue            = simple("InvalidAttributeValue")
	InvalidMessageContents           = simple("InvalidMessageContents")
	InvalidAddress                   = simple("InvalidAddress")
	InvalidParameterValue            = Kind{"InvalidParameterValueException", "InvalidParameterValue", 400}
	MissingParameter                 = Kind{"MissingRequiredParameterException", "MissingParameter", 400}
	MissingAction                    = simple("MissingAction")
	InvalidAction                    = simple("InvalidAction")
	UnknownOperation                 = simple("UnknownOperationException")
	RequestThrottled                 = Kind{"RequestThrottled", "RequestThrottled", 429} // by default, boto3 retries this code only with another status than 400
	ServiceUnavailable               = Kind{"ServiceUnavailable", "ServiceUnavailable", 503}
	InternalError                    = Kind{"InternalError", "InternalError", 500}
	MissingAuthenticationToken       = Kind{"MissingAuthenticationToken", "MissingAuthenticationToken", 403}
	InvalidClientTokenId             = Kind{"InvalidClientTokenId", "InvalidClientTokenId", 403}
	SignatureDoesNotMatch            = Kind{"SignatureDoesNotMatch", "SignatureDoesNotMatch", 403}
	RequestExpired                   = Kind{"RequestExpired", "RequestExpired", 403}
	AccessDenied                     = Kind{"AccessDeniedException", "AccessDenied", 403}
	ErrUnknownOperation        error = &Error{UnknownOperation, "The operation is not known."}
	ErrNoQueue                       = &Error{QueueDoesNotExist, "The specified queue does not exist."}
)

// SignatureKind is the kind of an error about a signature. It does not reveal whether a key exists.
func SignatureKind(err error) Kind {
	if _, ok := errors.AsType[*accesskey.DateError](err); ok {
		return RequestExpired
	}
	return SignatureDoesNotMatch
}

// Error is an error with its text.
type Error struct {
	Kind
	Message string
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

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

// Sender reports whether the request is at fault.
func (k Kind) Sender() bool { return k.Status < http.StatusInternalServerError }

func (k Kind) fault() string {
	if k.Sender() {
		return "Sender"
	}
	return "Receiver"
}

// xmlError is an error in the Query protocol.
type xmlError struct {
	XMLName   xml.Name `xml:"ErrorResponse"`
	Namespace string   `xml:"xmlns,attr"`
	Type      string   `xml:"Error>Type"`
	Code      string   `xml:"Error>Code"`
	Message   string   `xml:"Error>Message"`
	Detail    *string  `xml:"Error>Detail"` // always empty
	RequestID string   `xml:"RequestId"`
}

// WriteError writes an error response.
func (r Request) WriteError(w http.ResponseWriter, e *Error, requestID string) error {
	w.Header().Set(requestHeader, requestID)
	if r.JSON {
		// botocore, Go and JavaScript take the code from the header, and the type from the body.
		w.Header().Set("x-amzn-query-error", e.Code+";"+e.fault())
		return r.write(w, e.Status, map[string]string{"__type": "com.amazonaws.sqs#" + e.Shape, "message": e.Message})
	}
	if e.Kind == UnknownOperation {
		return send(w, http.StatusNotFound, "text/xml", []byte("<UnknownOperationException/>"))
	}
	text := e.Message
	if e.Kind == QueueDoesNotExist {
		text = "The specified queue does not exist for this wsdl version."
	}
	response := xmlError{Namespace: namespaceOf(r.Version), Type: e.fault(), Code: e.Code, Message: text, RequestID: requestID}
	if r.Action != "DeleteMessageBatch" && r.Action != "ChangeMessageVisibilityBatch" { // whose errors lack it
		response.Detail = new(string)
	}
	return writeXML(w, e.Status, response)
}

func (r Request) write(w http.ResponseWriter, status int, response any) error {
	text, err := marshal(response)
	if err != nil {
		return err
	}
	return send(w, status, "application/x-amz-json-1.0", text)
}

func writeXML(w http.ResponseWriter, status int, response any) error {
	text, err := xml.Marshal(response)
	if err != nil {
		return err
	}
	return send(w, status, "text/xml", append([]byte(xml.Header), text...))
}

func send(w http.ResponseWriter, status int, kind string, text []byte) error {
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Content-Length", strconv.Itoa(len(text))) // otherwise a long response is chunked
	w.WriteHeader(status)
	_, err := w.Write(text)
	return err
}
