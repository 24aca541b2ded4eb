package aws

import (
	"encoding/xml"
	"errors"
	"net/http"
	"strconv"

	"dms/facade/apierror"
	"dms/facade/aws/awserr"
	"dms/facade/middleware"
	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/errcode"
)

// Protocol writes errors in the format of the AWS API that a request is for. The zero value writes those of SQS.
type Protocol struct {
	version string // of the request, once it is known
	api     API
}

// WriteError implements middleware.Protocol.
func (p *Protocol) WriteError(w http.ResponseWriter, r *http.Request, err error) {
	translated, info := Translate(err), middleware.InfoOf(r.Context())
	if p.api.Translate != nil {
		translated = p.api.Translate(info.Action, err)
	}
	info.Code = translated.Code
	if translated.Status == http.StatusServiceUnavailable || translated.Status == http.StatusTooManyRequests {
		middleware.SetErrorHeaders(w.Header(), translated.Status)
	}
	// SDKs take their delay from this header, in milliseconds. Vector retries a 400 or 403 only if it is present.
	if seconds, err := strconv.Atoi(w.Header().Get("Retry-After")); err == nil {
		w.Header().Set("X-Amz-Retry-After", strconv.Itoa(seconds*1000))
	}
	request := Request{JSON: isJSON(r), Action: info.Action, Version: p.version}
	_ = request.WriteError(w, translated, info.RequestID) // the client may have disconnected
}

// Translate returns an error as SQS clients receive it. The other APIs start from this form.
func Translate(err error) *awserr.Error {
	if translated, ok := errors.AsType[*awserr.Error](err); ok {
		return translated
	}
	row, message := apierror.Lookup(err)
	kind := sqsKind(row.Code, err)
	switch kind {
	case awserr.QueueDoesNotExist:
		return awserr.ErrNoQueue
	case awserr.ExpiredCredentials:
		message = "The security token included in the request is expired"
	case awserr.InvalidClientTokenId:
		message = "The security token included in the request is invalid."
	}
	return &awserr.Error{Kind: kind, Message: message}
}

func sqsKind(code errcode.Code, err error) awserr.Kind {
	switch code {
	case errcode.QueueNotFound, errcode.GroupNotFound:
		return awserr.QueueDoesNotExist
	case errcode.QueueExists:
		return awserr.QueueNameExists
	case errcode.HandleOfOther:
		return awserr.ReceiptHandleIsInvalid
	case errcode.QuotaExceeded, errcode.TooManyGroups, errcode.ConsumeFailed:
		return awserr.OverLimit
	case errcode.TooManyRequests:
		return awserr.RequestThrottled
	case errcode.Unavailable, errcode.ProjectFrozen:
		return awserr.ServiceUnavailable
	case errcode.Internal:
		return awserr.InternalError
	case errcode.TokenMissing:
		return awserr.MissingAuthenticationToken
	case errcode.TokenExpired:
		return awserr.ExpiredIdentityToken
	case errcode.SignatureBad:
		if _, expired := errors.AsType[*tenancy.SessionExpiredError](err); expired {
			return awserr.ExpiredCredentials
		}
		if errors.Is(err, accesskey.ErrSessionToken) {
			return awserr.InvalidClientTokenId
		}
		if _, ok := errors.AsType[*accesskey.DateError](err); ok {
			return awserr.RequestExpired
		}
		return awserr.SignatureDoesNotMatch // also for an unknown key
	case errcode.AccessDenied, errcode.ProjectMismatch, errcode.TokenInvalid:
		return awserr.AccessDenied
	}
	return awserr.InvalidParameterValue
}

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
func (r Request) WriteError(w http.ResponseWriter, e *awserr.Error, requestID string) error {
	w.Header().Set(requestHeader, requestID)
	if r.JSON {
		// botocore, Go and JavaScript take the code from the header, and the type from the body.
		w.Header().Set("x-amzn-query-error", e.Code+";"+e.Fault())
		return writeJSON(w, e.Status, map[string]string{"__type": "com.amazonaws.sqs#" + e.Shape, "message": e.Message})
	}
	if e.Kind == awserr.UnknownOperation {
		return send(w, http.StatusNotFound, "text/xml", []byte("<UnknownOperationException/>"))
	}
	text := e.Message
	if e.Kind == awserr.QueueDoesNotExist {
		text = "The specified queue does not exist for this wsdl version."
	}
	response := xmlError{Namespace: namespaceOf(r.Version), Type: e.Fault(), Code: e.Code, Message: text, RequestID: requestID}
	if r.Action != "DeleteMessageBatch" && r.Action != "ChangeMessageVisibilityBatch" { // whose errors lack it
		response.Detail = new(string)
	}
	return writeXML(w, e.Status, response)
}

// retryIfExpiredInFlight replaces the error for credentials that expired after the request was signed with one that SDKs retry.
// The SDK for Go uses credentials until the moment at which they expire, so this happens in normal operation.
func retryIfExpiredInFlight(err error) error {
	if expired, ok := errors.AsType[*tenancy.SessionExpiredError](err); ok && expired.InFlight {
		return awserr.Errorf(awserr.RequestTimeout, "The temporary credentials expired during the request. Renew them and retry.")
	}
	return err
}
