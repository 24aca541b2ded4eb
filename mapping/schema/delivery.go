package schema

import (
	"reflect"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/stored"
)

// Delivery is the JSON form in which a consumer group's domain.DeliveryPolicy is stored: pause state, rate limit, in-flight
// limit and retry backoff.
type Delivery struct {
	Paused      bool    `json:"paused,omitempty"`
	Rate        float64 `json:"rate,omitempty"`
	MaxInFlight int     `json:"max_in_flight,omitempty"`
	RetryMin    int     `json:"retry_min_seconds,omitempty"`
	RetryMax    int     `json:"retry_max_seconds,omitempty"`

	stored.UnknownFields
}

// policy converts the stored settings d to a domain.DeliveryPolicy. If d is nil, it returns the zero policy, which imposes no
// limits.
func (d *Delivery) policy() domain.DeliveryPolicy {
	if d == nil {
		return domain.DeliveryPolicy{}
	}
	retry := domain.Backoff{Min: time.Duration(d.RetryMin) * time.Second, Max: time.Duration(d.RetryMax) * time.Second}
	return domain.DeliveryPolicy{Paused: d.Paused, Rate: d.Rate, MaxInFlight: d.MaxInFlight, Retry: retry}
}

// with returns the stored form of policy p, keeping any unknown JSON fields of d, which may be nil. It returns nil if p is
// the zero policy and there are no such fields.
func (d *Delivery) with(p domain.DeliveryPolicy) *Delivery {
	next := Delivery{Paused: p.Paused, Rate: p.Rate, MaxInFlight: p.MaxInFlight, RetryMin: int(p.Retry.Min / time.Second), RetryMax: int(p.Retry.Max / time.Second)}
	if d != nil {
		next.UnknownFields = d.UnknownFields
	}
	if reflect.ValueOf(next).IsZero() {
		return nil
	}
	return &next
}

// HTTPTarget is the stored form of domain.HTTPTarget, the endpoint to which a consumer group pushes its messages. The signing
// secret and the Authorization header value are stored only in encrypted ("sealed") form.
type HTTPTarget struct {
	URL         string `json:"url"`
	Sealed      string `json:"secret,omitempty"`
	Concurrency int    `json:"concurrency,omitempty"` // only read; see Group.Routing
	Timeout     int    `json:"timeout_seconds,omitempty"`
	MaxAttempts int    `json:"max_attempts,omitempty"`
	Raw         bool   `json:"raw,omitempty"`

	SealedAuthorization string `json:"authorization,omitempty"` // encrypted Authorization header value

	stored.UnknownFields
}

func (t *HTTPTarget) get() *domain.HTTPTarget {
	if t == nil {
		return nil
	}
	return &domain.HTTPTarget{
		URL: t.URL, Sealed: t.Sealed, SealedAuthorization: t.SealedAuthorization,
		Timeout: time.Duration(t.Timeout) * time.Second, MaxAttempts: t.MaxAttempts, Raw: t.Raw,
	}
}

// with returns a copy of t with the given settings, preserving unknown JSON fields. The parameter "to" holds the settings;
// if it is nil, so is the result.
func (t *HTTPTarget) with(to *domain.HTTPTarget) *HTTPTarget {
	if to == nil {
		return nil
	}
	next := HTTPTarget{
		URL: to.URL, Sealed: to.Sealed, SealedAuthorization: to.SealedAuthorization,
		Timeout: int(to.Timeout / time.Second), MaxAttempts: to.MaxAttempts, Raw: to.Raw,
	}
	if t != nil {
		next.UnknownFields = t.UnknownFields
	}
	return &next
}

// EverRouted reports whether any consumer group of the queue has or once had a message filter, a target (a queue or HTTP
// endpoint to which DMS pushes its messages) or a delivery policy.
func (r *Record) EverRouted() bool {
	return r.HasRouting() || slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Revision > 0 })
}
