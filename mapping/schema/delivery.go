package schema

import (
	"reflect"
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/stored"
)

// Delivery is the stored form of domain.DeliveryPolicy.
type Delivery struct {
	Paused      bool    `json:"paused,omitempty"`
	Rate        float64 `json:"rate,omitempty"`
	MaxInFlight int     `json:"max_in_flight,omitempty"`
	RetryMin    int     `json:"retry_min_seconds,omitempty"`
	RetryMax    int     `json:"retry_max_seconds,omitempty"`

	stored.UnknownFields
}

// policy returns the zero policy if d is nil.
func (d *Delivery) policy() domain.DeliveryPolicy {
	if d == nil {
		return domain.DeliveryPolicy{}
	}
	retry := domain.Backoff{Min: time.Duration(d.RetryMin) * time.Second, Max: time.Duration(d.RetryMax) * time.Second}
	return domain.DeliveryPolicy{Paused: d.Paused, Rate: d.Rate, MaxInFlight: d.MaxInFlight, Retry: retry}
}

// with returns the stored form of p with the unknown fields of d, which may be nil. The result is nil if it would be empty.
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

// HTTPTarget is the stored form of domain.HTTPTarget. The signing secret and the Authorization value are stored only encrypted.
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

// with returns the stored form of to with the unknown fields of t. If to is nil, so is the result.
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

// EverRouted reports whether any group has or once had a filter, a target or a delivery policy.
func (r *Record) EverRouted() bool {
	return r.HasRouting() || slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Revision > 0 })
}
