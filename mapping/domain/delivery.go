package domain

import (
	"time"

	"dms/tenancy/base/errcode"
)

// Limits of a delivery policy.
const (
	MinDeliveryRate = 0.001 // messages a second
	MaxDeliveryRate = 1_000_000
	MaxInFlight     = 120_000
	MinRetryDelay   = time.Second
	MaxRetryDelay   = 12 * time.Hour
)

// DeliveryPolicy limits how a consumer group's messages are delivered. The zero value sets no limits.
type DeliveryPolicy struct {
	Paused      bool    `json:"Paused"`
	Rate        float64 `json:"Rate"`        // messages a second; 0 is unlimited
	MaxInFlight int     `json:"MaxInFlight"` // 0 is unlimited
	Retry       Backoff `json:"Retry"`
}

// Validate checks the limits. Its errors name the fields of the REST API.
func (p DeliveryPolicy) Validate() error {
	switch {
	case p.Rate != 0 && !(p.Rate >= MinDeliveryRate && p.Rate <= MaxDeliveryRate):
		return errcode.Errorf(errcode.BadManageBody, "delivery.rate must be from %v to %d messages a second, or 0 for no limit", MinDeliveryRate, MaxDeliveryRate)
	case p.MaxInFlight < 0 || p.MaxInFlight > MaxInFlight:
		return errcode.Errorf(errcode.BadManageBody, "delivery.max_in_flight must be from 1 to %d, or 0 for no limit", MaxInFlight)
	case p.Retry != Backoff{}:
		return p.Retry.validate()
	}
	return nil
}

// Backoff is a retry delay that doubles with each failure. The zero value is no delay.
type Backoff struct {
	Min time.Duration `json:"Min"`
	Max time.Duration `json:"Max"`
}

// NewBackoff returns the Backoff with the bounds that a client has given in seconds. They default to one second, and to ten minutes or
// the first delay if that is longer.
func NewBackoff(minSeconds, maxSeconds *int) (Backoff, error) {
	b := Backoff{Min: MinRetryDelay}
	if minSeconds != nil {
		b.Min = time.Duration(*minSeconds) * time.Second
	}
	if b.Max = max(10*time.Minute, b.Min); maxSeconds != nil {
		b.Max = time.Duration(*maxSeconds) * time.Second
	}
	return b, b.validate()
}

func (b Backoff) validate() error {
	for _, d := range []time.Duration{b.Min, b.Max} {
		if d < MinRetryDelay || d > MaxRetryDelay || d%time.Second != 0 {
			return errcode.Errorf(errcode.BadManageBody, "delivery.retry.min_seconds and max_seconds must be whole numbers from 1 to %d (12h)", MaxRetryDelay/time.Second)
		}
	}
	if b.Min > b.Max {
		return errcode.Errorf(errcode.BadManageBody, "delivery.retry.min_seconds must not exceed max_seconds")
	}
	return nil
}

// jitter is the ratio of the longest to the shortest delay after the same number of failures.
const jitter = 1.25

// Delay returns the delay after a message's latest failure, where failures counts from 1 and random is from 0 to 1. The result is
// always from Min to Max. It is at least Min * 2^(failures-1) until it nears Max, where the jitter subtracts instead of adding.
func (b Backoff) Delay(failures int, random float64) time.Duration {
	doubled := b.Min
	for n := 1; n < failures && 0 < doubled && doubled < b.Max; n++ {
		doubled *= 2
	}
	longest := min(float64(b.Max), jitter*float64(doubled))
	shortest := max(float64(b.Min), longest/jitter)
	return time.Duration(shortest + random*(longest-shortest))
}

// Throttle names the limit of a delivery policy that holds ready messages back. It is empty if none does.
type Throttle string

const (
	ThrottledByRate   Throttle = "rate"
	ThrottledInFlight Throttle = "max_in_flight"
)
