package sqs

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dms/facade/strictjson"
)

const (
	jsonType     = "application/x-amz-json-"
	targetPrefix = "AmazonSQS."
)

// Request is a call in one of the two protocols.
type Request struct {
	Action string
	JSON   bool
	// Version selects the service in the Query protocol. It is empty in the JSON protocol.
	Version string
	// Path is the path of a queue that the request came to, "" if that was the root. A queue in the request wins.
	Path    string
	members json.RawMessage // of the JSON protocol
	form    url.Values      // of the Query protocol
}

// IsJSON reports whether a request is one of the JSON protocol. The content type decides, since some clients send the header of
// that protocol with forms.
func IsJSON(r *http.Request) bool {
	return strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), jsonType)
}

// Unknown is the error for an action that there is not.
func (r Request) Unknown() error {
	if r.JSON {
		return ErrUnknownOperation
	}
	return Errorf(InvalidAction, "The action %s is not valid for this endpoint.", r.Action)
}

// Region is the region that a request was signed for, "" if that is no name of one.
func Region(r *http.Request) string {
	if parts := strings.SplitN(credentialOf(r), "/", 4); len(parts) == 4 && regionName.MatchString(parts[2]) {
		return parts[2]
	}
	return ""
}

// SigningService returns the service that a request claims to be signed for, such as "sns", or "".
func SigningService(r *http.Request) string {
	if parts := strings.SplitN(credentialOf(r), "/", 5); len(parts) == 5 {
		return parts[3]
	}
	return ""
}

// KeyID returns the access key ID that a request claims, without verifying it.
func KeyID(r *http.Request) string {
	id, _, _ := strings.Cut(credentialOf(r), "/")
	return id
}

func credentialOf(r *http.Request) string {
	if _, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential="); credential != "" {
		return credential
	}
	return r.URL.Query().Get("X-Amz-Credential")
}

// ClaimedAction returns the action that a request names in its headers or URL, without verifying it or reading the body.
func ClaimedAction(r *http.Request) string {
	if IsJSON(r) {
		return strings.TrimPrefix(r.Header.Get("X-Amz-Target"), targetPrefix)
	}
	return r.URL.Query().Get("Action")
}

var regionName = regexp.MustCompile(`^[a-z]{2}[a-z-]*-[0-9]{1,2}$`)

// errMixedProtocols rejects a request that could be read in both protocols. Some clients do not sign Content-Type, so changing
// that header must never turn one valid request into another.
var errMixedProtocols = Errorf(InvalidParameterValue, "The Content-Type header does not match the protocol of the request.")

// Read finds the action of a request. Decode reads the rest, once the caller is authorised.
func Read(r *http.Request, body []byte) (Request, error) {
	out := Request{Path: strings.Trim(r.URL.Path, "/")}
	if IsJSON(r) {
		out.JSON = true
		action, ok := strings.CutPrefix(r.Header.Get("X-Amz-Target"), targetPrefix)
		if !ok {
			return out, ErrUnknownOperation
		}
		if r.URL.Query().Has("Action") {
			return out, errMixedProtocols
		}
		out.Action, out.members = action, body
		if len(body) == 0 {
			out.members = json.RawMessage("{}")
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
		return out, ErrUnknownOperation
	case out.Action == "":
		return out, Errorf(MissingAction, "The request must contain the parameter Action.")
	case out.Version == "" && (out.Action == "Unsubscribe" || out.Action == "ConfirmSubscription"): // the URLs in SNS messages have no version
		out.Version = SNSVersion
	}
	out.form = form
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
	if strings.Count(r.URL.RawQuery, "&")+bytes.Count(body, []byte("&")) >= maxValues {
		return nil, errTooManyValues
	}
	form, inURL := url.ParseQuery(r.URL.RawQuery)
	more, inBody := url.ParseQuery(string(body))
	if err := errors.Join(inURL, inBody); err != nil {
		return nil, Errorf(InvalidParameterValue, "The parameters cannot be read: %v", err)
	}
	for name, values := range form {
		if len(slices.Compact(values)) > 1 { // signatures do not cover the order of repeated parameters
			return nil, Errorf(InvalidParameterValue, "The parameter %s has more than one value.", name)
		}
	}
	maps.Copy(form, more)
	for name := range form {
		if len(name) > maxFieldName {
			return nil, errLongName
		}
	}
	return form, nil
}

// Decode reads the fields of the request.
func (r Request) Decode(into any) error {
	err := r.decode(into)
	if _, ok := errors.AsType[*Error](err); ok {
		return err
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return wrongType(wrong.Field, wrong.Value)
	}
	if err != nil {
		return Errorf(InvalidParameterValue, "The request cannot be read: %v", err)
	}
	return nil
}

func (r Request) decode(into any) error {
	if r.form != nil {
		fields, err := structured(r.Action+"RequestEntry", r.form)
		if err != nil {
			return err
		}
		return assign(reflect.ValueOf(into), r.Action, fields)
	}
	if err := checkJSONLimits(r.Action, r.members); err != nil {
		return err
	}
	own, ok := into.(interface {
		read(r *strictjson.Reader) error
	})
	if !ok {
		return unmarshal(r.members, into)
	}
	text := strictjson.NewReader(r.members)
	text.Lenient = true
	if err := own.read(text); err != nil {
		return err
	}
	return text.End()
}

// Int is a whole number, which the Query protocol sends as text.
type Int int

// UnmarshalJSON implements json.Unmarshaler.
func (n *Int) UnmarshalJSON(b []byte) error {
	return n.parse(strings.Trim(string(b), `"`))
}

func (n *Int) parse(text string) error {
	v, err := strconv.ParseInt(text, 10, 32)
	if err != nil || strconv.FormatInt(v, 10) != text {
		return Errorf(InvalidParameterValue, "The value %.20s is not an integer.", text)
	}
	*n = Int(v)
	return nil
}

// The Version parameters of the services that share the Query protocol with SQS.
const (
	STSVersion = "2011-06-15"
	SNSVersion = "2010-03-31"
)

// Form returns the parameters of a Query request, for services whose lists Decode cannot read.
func (r Request) Form() url.Values { return r.form }

// namespaceOf returns the XML namespace of responses. SQS serves every version that belongs to no other service.
func namespaceOf(version string) string {
	switch version {
	case SNSVersion:
		return "http://sns.amazonaws.com/doc/2010-03-31/"
	case STSVersion:
		return "https://sts.amazonaws.com/doc/2011-06-15/"
	}
	return namespace
}
