package snstopic

import (
	"encoding/json"
	"maps"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dms/facade/aws/awserr"
	"dms/mapping/domain"
)

// Attributes that only subscriptions over HTTP store.
const (
	protocol       = "Protocol"
	authenticated  = "ConfirmationWasAuthenticated"
	pending        = "PendingConfirmation"
	pendingUntil   = domain.SNSPendingUntil // Unix seconds, until the confirmation; not an SNS attribute
	pendingFailure = "PendingFailure"       // a ConfirmationFailure in JSON; not an SNS attribute
)

// IsURL reports whether an endpoint is meant as a URL rather than as the ARN of a queue.
func IsURL(endpoint string) bool { return strings.Contains(endpoint, "://") }

// IsHTTPProtocol reports whether the endpoints of a protocol are URLs.
func IsHTTPProtocol(name string) bool { return name == "http" || name == "https" }

// safeRegion matches the regions that need no escapes in a header or a URL.
var safeRegion = regexp.MustCompile(`^[\w.-]*$`)

// NewHTTPTarget returns the target of a pending subscription. Its errors never quote the URL, which may contain a token.
func NewHTTPTarget(topic ARN, endpoint, principalARN, base string, now time.Time) (*domain.GroupTarget, error) {
	u, err := url.Parse(endpoint)
	switch {
	case err != nil || u.Hostname() == "" || !IsHTTPProtocol(u.Scheme) || len(endpoint) > domain.MaxTargetURL:
		return nil, awserr.Invalid(Endpoint, "must be an http or https URL of at most %d bytes", domain.MaxTargetURL)
	case u.User != nil:
		return nil, awserr.Invalid(Endpoint, "must not contain a user name or password; put a token in the query instead")
	case isFIFO(topic.Topic):
		return nil, awserr.Invalid(protocol, "only queues can subscribe to a FIFO topic")
	case !safeRegion.MatchString(topic.Region):
		return nil, awserr.Invalid(topicARN, "the topic's region %q cannot be sent in an HTTP header", topic.Region)
	}
	s := NewSubscription(topic, endpoint, principalARN, base)
	s[protocol], s[authenticated] = u.Scheme, "false"
	return &domain.GroupTarget{HTTP: &domain.HTTPTarget{URL: endpoint}, SNS: s.Renewed(base, now)}, nil
}

// HTTPGroupName is GroupName for a URL. No queue name contains a space.
func HTTPGroupName(endpoint string) string { return GroupName("url " + endpoint) }

// Protocol returns "sqs", "http" or "https".
func (s Subscription) Protocol() string {
	if s.IsHTTP() {
		return s[protocol]
	}
	return queueProtocol
}

// IsHTTP reports whether the endpoint is a URL.
func (s Subscription) IsHTTP() bool { return s[protocol] != "" }

// Pending reports whether the endpoint has not confirmed the subscription.
func (s Subscription) Pending() bool { return s[pendingUntil] != "" }

// PendingUntil returns when a pending subscription expires, and the zero time for any other.
func (s Subscription) PendingUntil() time.Time {
	seconds, err := strconv.ParseInt(s[pendingUntil], 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}

// Expired reports whether the subscription was not confirmed in time.
func (s Subscription) Expired(now time.Time) bool {
	return s.Pending() && !now.Before(s.PendingUntil())
}

// Renewed returns a copy that is pending for the full time. base is the scheme and host of the service.
func (s Subscription) Renewed(base string, now time.Time) Subscription {
	next := s.WithFailure(nil)
	next[pending], next[pendingUntil], next[baseURL] = "true", strconv.FormatInt(now.Add(domain.ConfirmationTTL).Unix(), 10), base
	return next
}

// Confirmed returns a copy that is not pending. An earlier confirmation is kept.
func (s Subscription) Confirmed(withAuthentication bool) Subscription {
	next := s.WithFailure(nil)
	if s.Pending() {
		delete(next, pendingUntil)
		next[pending], next[authenticated] = "false", strconv.FormatBool(withAuthentication)
	}
	return next
}

// ConfirmationFailure describes a failed confirmation request. It is stored with the subscription, because any node may send the request.
type ConfirmationFailure struct {
	At     time.Time `json:"at"`
	Status int       `json:"status,omitempty"`
	Reason string    `json:"reason"`
}

// WithFailure returns a copy with the failure, or without one if f is nil.
func (s Subscription) WithFailure(f *ConfirmationFailure) Subscription {
	next := maps.Clone(s)
	if delete(next, pendingFailure); f != nil {
		next[pendingFailure] = jsonText(f)
	}
	return next
}

// Failure returns nil unless the subscription is pending, and its latest confirmation request has failed.
func (s Subscription) Failure() (f *ConfirmationFailure) {
	if !s.Pending() || json.Unmarshal([]byte(s[pendingFailure]), &f) != nil {
		return nil
	}
	return f
}

// ARN returns the subscription's ARN as its messages have it.
func (s Subscription) ARN(group domain.GroupID) string { return SubscriptionARN(s[topicARN], group) }

// PublicEndpoint returns the endpoint without the path and query of a URL.
func (s Subscription) PublicEndpoint() string {
	if s.IsHTTP() {
		return (&domain.HTTPTarget{URL: s[Endpoint]}).Origin()
	}
	return s[Endpoint]
}
