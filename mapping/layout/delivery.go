package layout

import (
	"slices"
	"time"

	"dms/mapping/dms"
	"dms/tenancy/stored"
)

// Delivery is the stored form of dms.DeliveryPolicy.
type Delivery struct {
	Paused      bool    `json:"paused,omitempty"`
	Rate        float64 `json:"rate,omitempty"`
	MaxInFlight int     `json:"max_in_flight,omitempty"`
	RetryMin    int     `json:"retry_min_seconds,omitempty"`
	RetryMax    int     `json:"retry_max_seconds,omitempty"`

	stored.Members `json:"-"`
}

// Policy returns the policy, which is zero if d is nil.
func (d *Delivery) Policy() dms.DeliveryPolicy {
	if d == nil {
		return dms.DeliveryPolicy{}
	}
	retry := dms.Backoff{Min: time.Duration(d.RetryMin) * time.Second, Max: time.Duration(d.RetryMax) * time.Second}
	return dms.DeliveryPolicy{Paused: d.Paused, Rate: d.Rate, MaxInFlight: d.MaxInFlight, Retry: retry}
}

// with returns a copy that stores p, or nil if there is nothing to store.
func (d *Delivery) with(p dms.DeliveryPolicy) *Delivery {
	next := Delivery{Paused: p.Paused, Rate: p.Rate, MaxInFlight: p.MaxInFlight, RetryMin: int(p.Retry.Min / time.Second), RetryMax: int(p.Retry.Max / time.Second)}
	if d != nil {
		next.Members = d.Members
	}
	if next == (Delivery{}) {
		return nil
	}
	return &next
}

// HTTPTarget is the stored form of dms.HTTPTarget. It has the secret and the Authorization value only in sealed form.
type HTTPTarget struct {
	URL         string `json:"url"`
	Sealed      string `json:"secret,omitempty"`
	Concurrency int    `json:"concurrency,omitempty"`
	Timeout     int    `json:"timeout_seconds,omitempty"`
	MaxAttempts int    `json:"max_attempts,omitempty"`

	SealedAuthorization string `json:"authorization,omitempty"` // requires data format 7

	stored.Members `json:"-"`
}

func (t *HTTPTarget) get() *dms.HTTPTarget {
	if t == nil {
		return nil
	}
	return &dms.HTTPTarget{
		URL: t.URL, Sealed: t.Sealed, SealedAuthorization: t.SealedAuthorization,
		Concurrency: t.Concurrency, Timeout: time.Duration(t.Timeout) * time.Second, MaxAttempts: t.MaxAttempts,
	}
}

// with returns a copy of t with the given settings, preserving unknown JSON fields. It returns nil if the argument is
// nil.
func (t *HTTPTarget) with(to *dms.HTTPTarget) *HTTPTarget {
	if to == nil {
		return nil
	}
	next := HTTPTarget{
		URL: to.URL, Sealed: to.Sealed, SealedAuthorization: to.SealedAuthorization,
		Concurrency: to.Concurrency, Timeout: int(to.Timeout / time.Second), MaxAttempts: to.MaxAttempts,
	}
	if t != nil {
		next.Members = t.Members
	}
	return &next
}

// UsesDelivery reports whether any group has a delivery policy or an HTTP target, which earlier versions would ignore.
func (r *Record) UsesDelivery() bool {
	return slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Delivery != nil || g.Target != nil && g.Target.HTTP != nil })
}

// UsesAuthorization reports whether any HTTP target has an Authorization value, which earlier versions would not send.
func (r *Record) UsesAuthorization() bool {
	return slices.ContainsFunc(r.Groups, func(g Group) bool {
		return g.Target != nil && g.Target.HTTP != nil && g.Target.HTTP.SealedAuthorization != ""
	})
}

// EverRouted reports whether any group has or once had a filter, a target or a delivery policy.
func (r *Record) EverRouted() bool {
	return r.HasRouting() || slices.ContainsFunc(r.Groups, func(g Group) bool { return g.Revision > 0 })
}
