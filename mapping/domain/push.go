package domain

import (
	"cmp"
	"context"
	"encoding/base64"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"time"

	"dms/tenancy/base/errcode"
	"dms/tenancy/base/textfile"
)

// Limits of HTTP targets.
const (
	MaxTargetURL         = 2048 // bytes
	MaxTargetConcurrency = 64
	MaxTargetTimeout     = time.Minute
	MaxTargetAttempts    = 1000

	minTargetSecret, maxTargetSecret = 16, 256 // bytes
	maxTargetAuthorization           = 4096    // bytes
)

// ConfirmationTTL is how long the endpoint of an SNS subscription has to confirm it.
const ConfirmationTTL = 48 * time.Hour

// Defaults of HTTP targets.
const (
	defaultTargetConcurrency       = 4
	defaultSubscriptionConcurrency = 16
	defaultTargetTimeout           = 15 * time.Second
	defaultTargetAttempts          = 20
)

// HTTPTarget is an endpoint that receives one POST request per message. A zero number selects the default.
type HTTPTarget struct {
	URL         string
	Secret      TargetSecret // input only: the broker seals it into Sealed and clears it
	Sealed      string       // opaque and never shown; empty for SNS subscriptions
	Timeout     time.Duration
	MaxAttempts int  // not used for SNS subscriptions
	Raw         bool // requests have only the body of a message; not used for SNS subscriptions

	// Authorization sets the value of that request header: nil keeps the stored value, and "" removes it. Like Secret, it is input only.
	Authorization       *TargetSecret
	SealedAuthorization string // opaque and never shown; empty if requests have no Authorization header
}

// TargetSecret is the signing secret or the Authorization value of an HTTP target. Formatting, logging and JSON encoding hide it.
type TargetSecret string

const hiddenSecret = "[hidden]"

func (TargetSecret) String() string               { return hiddenSecret }
func (TargetSecret) GoString() string             { return hiddenSecret }
func (TargetSecret) LogValue() slog.Value         { return slog.StringValue(hiddenSecret) }
func (TargetSecret) MarshalJSON() ([]byte, error) { return []byte(`"` + hiddenSecret + `"`), nil }

// IsHTTP reports whether the target, which can be nil, is an HTTP endpoint.
func (t *GroupTarget) IsHTTP() bool { return t != nil && t.HTTP != nil }

// EffectiveHTTP returns the HTTP target, which must exist, with its defaults filled in.
func (r Routing) EffectiveHTTP() HTTPTarget {
	t := *r.Target.HTTP
	if !r.Target.IsSubscription() {
		t.MaxAttempts = cmp.Or(t.MaxAttempts, defaultTargetAttempts)
	}
	t.Timeout = cmp.Or(t.Timeout, defaultTargetTimeout)
	return t
}

// Concurrency returns how many requests to the HTTP target may run at once.
func (r Routing) Concurrency() int {
	switch {
	case r.Delivery.MaxInFlight > 0:
		return min(r.Delivery.MaxInFlight, MaxTargetConcurrency)
	case r.Target.IsSubscription():
		return defaultSubscriptionConcurrency
	}
	return defaultTargetConcurrency
}

// Origin returns the scheme, host and port of the URL. The rest may contain a token.
func (t *HTTPTarget) Origin() string {
	u, err := url.Parse(t.URL)
	if err != nil || u.Host == "" {
		return ""
	}
	return u.Scheme + "://" + u.Host
}

// Validate checks the limits. Pusher.CheckURL decides whether the URL is allowed.
func (t *HTTPTarget) Validate() error {
	switch {
	case len(t.URL) > MaxTargetURL || t.Origin() == "":
		return errcode.Errorf(errcode.BadManageBody, "target.url must be an absolute URL of at most %d bytes", MaxTargetURL)
	case t.Secret != "" && (len(t.Secret) < minTargetSecret || len(t.Secret) > maxTargetSecret):
		return errcode.Errorf(errcode.BadManageBody, "target.secret must have %d to %d bytes", minTargetSecret, maxTargetSecret)
	}
	return cmp.Or(t.validateAuthorization(), t.validateNumbers())
}

// validateAuthorization also rejects common mistakes, which are hard to find later because the value is never shown.
func (t *HTTPTarget) validateAuthorization() error {
	if t.Authorization == nil {
		return nil
	}
	var problem string
	switch value := string(*t.Authorization); {
	case len(value) > maxTargetAuthorization:
		return errcode.Errorf(errcode.BadManageBody, "target.authorization must have at most %d bytes", maxTargetAuthorization)
	case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r > '~' }):
		problem = "must be one line of printable ASCII"
	case slices.Contains([]string{"basic", "bearer"}, strings.ToLower(strings.TrimSpace(value))):
		problem = "has a scheme but no credentials"
	case value != strings.TrimSpace(value):
		problem = "must not start or end with a space"
	case strings.HasPrefix(strings.ToLower(value), "authorization:"):
		problem = "must not include the header's name"
	case textfile.HasVariable(value), textfile.IsVariable(value[strings.IndexByte(value, ' ')+1:]):
		problem = "contains a template variable, which DMS does not expand"
	default:
		return nil
	}
	return errcode.Errorf(errcode.BadManageBody, `target.authorization %s; use a value such as "Bearer TOKEN"`, problem)
}

func (t *HTTPTarget) validateNumbers() error {
	switch {
	case t.Timeout < 0 || t.Timeout > MaxTargetTimeout || t.Timeout%time.Second != 0:
		return errcode.Errorf(errcode.BadManageBody, "target.timeout must be a whole number of seconds from 1 to %d", MaxTargetTimeout/time.Second)
	case t.MaxAttempts < 0 || t.MaxAttempts > MaxTargetAttempts:
		return errcode.Errorf(errcode.BadManageBody, "target.max_attempts must be from 1 to %d", MaxTargetAttempts)
	}
	return nil
}

// CheckTargetNumbers validates the settings of an HTTP target as a client gives them: nil is absent, 0 is invalid, timeout is seconds.
func CheckTargetNumbers(timeout, maxAttempts *int) error {
	orInvalid := func(n *int) int {
		if n == nil {
			return 0
		}
		return cmp.Or(min(max(*n, -1), MaxTargetAttempts+1), -1)
	}
	t := HTTPTarget{Timeout: time.Duration(orInvalid(timeout)) * time.Second, MaxAttempts: orInvalid(maxAttempts)}
	return t.validateNumbers()
}

// PushRequest is one POST request to an HTTP target.
type PushRequest struct {
	URL     string
	Header  map[string]string
	Body    []byte
	Timeout time.Duration
	// With ID and Secret, the Pusher adds the three Standard Webhooks headers.
	ID     string
	Secret []byte
	// KeepResponse requests PushResult.Response.
	KeepResponse bool
}

// PushResult is the outcome of a PushRequest.
type PushResult struct {
	Status     int // 0 without a response
	RetryAfter time.Duration
	Reason     string // a fixed text without the URL; empty for 2xx
	// Response is set only on request, for a status other than 2xx with a body.
	Response *PushResponse
}

// PushResponse is the start of a response's body. It is untrusted, and may echo the secrets of its request.
type PushResponse struct {
	Body      []byte
	Cut       bool   // the body may have more bytes
	Signature string // that the Pusher has added to the request
	Withheld  bool   // there is no Body, because tenants may not read responses from the endpoint's address
}

// Pusher sends requests to the addresses that the operator allows.
type Pusher interface {
	// CheckURL rejects a URL that can never be allowed. It does no I/O.
	CheckURL(url string) error
	Push(context.Context, PushRequest) PushResult
}

// PushClass says what a PushResult means for its message.
type PushClass uint8

const (
	PushDelivered   PushClass = iota
	PushFailed                // the endpoint responded with an error; the message is retried
	PushUnavailable           // no response, or 429, 502, 503 or 504; the message is retried
	PushRejected              // the message is dead-lettered at once
)

// ClassifyPush classifies a result for a target of the REST API.
func ClassifyPush(r PushResult) PushClass {
	switch r.Status {
	case 0, 429, 502, 503, 504:
		return PushUnavailable
	}
	if r.Status/100 == 2 {
		return PushDelivered
	}
	return PushFailed
}

// Endpoint is the protocol of one HTTP target. It is safe for concurrent use.
type Endpoint interface {
	// Request fills in Header and Body. An *Error with the code Unavailable is retried without counting; any other is permanent.
	Request(ctx context.Context, m Published) (PushRequest, error)
	Classify(PushResult) PushClass
	MaxAttempts() int
	RetryDelay(failures int) time.Duration
	// Rate is in messages a second; 0 is unlimited.
	Rate() float64
	// DeadLetter returns the copy for GroupTarget.DeadLetter, of which only Payload is used.
	DeadLetter(PushRequest) (Message, error)
}

// EndpointCompiler builds the Endpoint of an SNS subscription from GroupTarget.SNS and the topic's Queue.SQS.
type EndpointCompiler func(group GroupRef, attributes, topic map[string]string) (Endpoint, error)

// CheckNewSecret rejects a signing secret that a file or a template has corrupted. Secrets are never shown, so the owner could not
// find out why no signature verifies. It does not apply to a secret that is already stored.
func CheckNewSecret(field, secret string) error {
	const prefix = "whsec_"
	switch trimmed := textfile.Trim(secret); {
	case secret != "" && trimmed == "":
		return errcode.Errorf(errcode.BadManageBody, "%s contains only whitespace", field)
	case textfile.HasVariable(trimmed):
		return errcode.Errorf(errcode.BadManageBody, "%s contains a template variable, which DMS does not expand: replace it with its value", field)
	case !strings.Contains(strings.ReplaceAll(secret, "\x00", ""), prefix): // UTF-16 has NULs between its letters
		return nil
	}
	// Base64 has no underscore, so text before the prefix also fails.
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(secret, prefix), "=\r\n"))
	if err != nil || len(key) == 0 {
		return errcode.Errorf(errcode.BadManageBody, `%s contains %q, but is not that prefix followed by standard base64: `+
			`remove quotes and spaces, and write "+" and "/" for "-" and "_"`, field, prefix)
	}
	return nil
}
