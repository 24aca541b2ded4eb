package aws

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"encoding/xml"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dms/facade/aws/awserr"
	"dms/tenancy/base/scratch"
)

const (
	jsonType     = "application/x-amz-json-"
	targetPrefix = "AmazonSQS."
)

// Limits on the structure of a request. They are checked before memory is allocated for its contents.
const (
	// MaxValues limits the parameters of a form, and the fields and list elements of a JSON request. The largest valid request,
	// a batch of ten messages with all attributes, has fewer than 800.
	MaxValues    = 1000
	MaxFieldName = 2048 // bytes of a parameter name or of a JSON field name, escapes included
)

// The errors for these limits.
var (
	ErrTooManyValues = awserr.Errorf(awserr.InvalidParameterValue, "The request must have at most %d parameters and list elements.", MaxValues)
	ErrLongName      = awserr.Errorf(awserr.InvalidParameterValue, "A parameter name must have at most %d bytes.", MaxFieldName)
)

// Request is a call in the JSON protocol, which only SQS has, or in the Query protocol.
type Request struct {
	Action string
	JSON   bool
	// Version selects the service in the Query protocol. It is empty in the JSON protocol.
	Version string
	// Path is the path of a queue that the request came to, "" if that was the root. A queue in the request wins.
	Path string
	Body []byte     // of the JSON protocol
	Form url.Values // of the Query protocol
}

// isJSON detects the JSON protocol by the content type, since some clients send that protocol's header with forms.
func isJSON(r *http.Request) bool {
	return strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), jsonType)
}

func (r Request) unknown() error {
	if r.JSON {
		return awserr.ErrUnknownOperation
	}
	return awserr.Errorf(awserr.InvalidAction, "The action %s is not valid for this endpoint.", r.Action)
}

// claimedAction returns the action that a request names in its headers or URL, without verifying it or reading the body.
func claimedAction(r *http.Request) string {
	if isJSON(r) {
		return strings.TrimPrefix(r.Header.Get("X-Amz-Target"), targetPrefix)
	}
	return r.URL.Query().Get("Action")
}

// errMixedProtocols rejects a request that could be read in both protocols. Some clients do not sign Content-Type, so changing
// that header must never turn one valid request into another.
var errMixedProtocols = awserr.Errorf(awserr.InvalidParameterValue, "The Content-Type header does not match the protocol of the request.")

// Read finds the action of a request. Its handler reads the rest, once the caller is authorized.
func Read(r *http.Request, body []byte) (Request, error) {
	out := Request{Path: strings.Trim(r.URL.Path, "/")}
	if isJSON(r) {
		out.JSON = true
		action, ok := strings.CutPrefix(r.Header.Get("X-Amz-Target"), targetPrefix)
		if !ok {
			return out, awserr.ErrUnknownOperation
		}
		if r.URL.Query().Has("Action") {
			return out, errMixedProtocols
		}
		out.Action, out.Body = action, body
		if len(body) == 0 {
			out.Body = []byte("{}")
		}
		return out, nil
	}
	form, err := readForm(r, body)
	if err != nil {
		return out, err
	}
	out.Version = form.Get("Version")
	switch out.Action = form.Get("Action"); {
	case out.Action == "" && out.Path != "":
		return out, awserr.ErrUnknownOperation
	case out.Action == "":
		return out, awserr.Errorf(awserr.MissingAction, "The request must contain the parameter Action.")
	case out.Version == "" && (out.Action == "Unsubscribe" || out.Action == "ConfirmSubscription"): // the URLs in SNS messages have no version
		out.Version = SNSVersion
	}
	out.Form = form
	return out, nil
}

// readForm returns the parameters of the URL and of a POST body.
func readForm(r *http.Request, body []byte) (url.Values, error) {
	if bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		return nil, errMixedProtocols
	}
	if r.Method != http.MethodPost {
		body = nil
	}
	if strings.Count(r.URL.RawQuery, "&")+bytes.Count(body, []byte("&")) >= MaxValues {
		return nil, ErrTooManyValues
	}
	form, inURL := url.ParseQuery(r.URL.RawQuery)
	more, inBody := url.ParseQuery(string(body))
	if err := errors.Join(inURL, inBody); err != nil {
		return nil, awserr.Errorf(awserr.InvalidParameterValue, "The parameters cannot be read: %v", err)
	}
	for name, values := range form {
		if len(slices.Compact(values)) > 1 { // signatures do not cover the order of repeated parameters
			return nil, awserr.Errorf(awserr.InvalidParameterValue, "The parameter %s has more than one value.", name)
		}
	}
	maps.Copy(form, more)
	for name := range form {
		if len(name) > MaxFieldName {
			return nil, ErrLongName
		}
	}
	return form, nil
}

// The Version parameters of the services that share the Query protocol with SQS.
const (
	STSVersion = "2011-06-15"
	SNSVersion = "2010-03-31"
)

// namespaceOf returns the XML namespace of responses. SQS serves every version that belongs to no other service.
func namespaceOf(version string) string {
	switch version {
	case SNSVersion:
		return "http://sns.amazonaws.com/doc/2010-03-31/"
	case STSVersion:
		return "https://sts.amazonaws.com/doc/2011-06-15/"
	}
	return "http://queue.amazonaws.com/doc/2012-11-05/"
}

const requestHeader = "X-Amzn-Requestid"

// Write responds with the result of an action, which may be nil. Its JSON and XML tags describe it for the two protocols.
func (r Request) Write(w http.ResponseWriter, result any, requestID string) error {
	w.Header().Set(requestHeader, requestID)
	if r.JSON {
		if result == nil {
			result = struct{}{}
		}
		return writeJSON(w, http.StatusOK, result)
	}
	return writeXML(w, http.StatusOK, xmlResponse{namespaceOf(r.Version), r.Action, result, requestID})
}

type xmlResponse struct {
	namespace string
	action    string
	result    any
	requestID string
}

// MarshalXML implements xml.Marshaler: the names of elements derive from the action.
func (a xmlResponse) MarshalXML(e *xml.Encoder, _ xml.StartElement) error {
	root := xml.StartElement{Name: xml.Name{Local: a.action + "Response"}, Attr: []xml.Attr{{Name: xml.Name{Local: "xmlns"}, Value: a.namespace}}}
	if err := e.EncodeToken(root); err != nil {
		return err
	}
	if a.result != nil {
		if err := e.EncodeElement(a.result, xml.StartElement{Name: xml.Name{Local: a.action + "Result"}}); err != nil {
			return err
		}
	}
	metadata := struct {
		RequestID string `xml:"RequestId"`
	}{a.requestID}
	if err := e.EncodeElement(metadata, xml.StartElement{Name: xml.Name{Local: "ResponseMetadata"}}); err != nil {
		return err
	}
	return e.EncodeToken(root.End())
}

var responseOptions = json.JoinOptions(json.Deterministic(true), jsontext.AllowInvalidUTF8(true))

func writeJSON(w http.ResponseWriter, status int, response any) (err error) {
	scratch.Use(func(buffer []byte) []byte {
		text := bytes.NewBuffer(buffer)
		if err = json.MarshalWrite(text, response, responseOptions); err == nil {
			err = send(w, status, "application/x-amz-json-1.0", text.Bytes())
		}
		return text.Bytes()
	})
	return err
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

// MaxEntries is the size of the largest batch.
const MaxEntries = 10

func isEntryID(id string) bool {
	return id != "" && len(id) <= 80 && !strings.ContainsFunc(id, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '_' && r != '-'
	})
}

// CheckBatch rejects a batch as a whole. id returns the id of an entry.
func CheckBatch[T any](all []T, id func(T) string) error {
	if len(all) == 0 {
		return awserr.Errorf(awserr.EmptyBatchRequest, "There should be at least one entry in the request.")
	}
	if len(all) > MaxEntries {
		return TooManyEntries(len(all))
	}
	seen := make(map[string]bool)
	for _, one := range all {
		switch name := id(one); {
		case !isEntryID(name):
			return awserr.Errorf(awserr.InvalidBatchEntryId, "A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long.")
		case seen[name]:
			return awserr.Errorf(awserr.BatchEntryIdsNotDistinct, "Id %s repeated.", name)
		default:
			seen[name] = true
		}
	}
	return nil
}

func TooManyEntries(n int) error {
	return awserr.Errorf(awserr.TooManyEntriesInBatch, "Maximum number of entries per request are %d. You have sent %d.", MaxEntries, n)
}

// Failed is the result of a failed entry of a batch.
type Failed struct {
	ID          string `json:"Id" xml:"Id"`
	Code        string
	Message     string
	SenderFault bool
}

func Fail(id string, e *awserr.Error) Failed {
	return Failed{ID: id, Code: e.Code, Message: e.Message, SenderFault: e.Sender()}
}
