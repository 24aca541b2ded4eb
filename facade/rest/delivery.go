package rest

import (
	"fmt"
	"strconv"
	"time"

	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/facade/strictjson"
	"dms/mapping/domain"
)

type policyItem struct {
	Paused      bool       `json:"paused"`
	Rate        float64    `json:"rate,omitempty"`
	MaxInFlight int        `json:"max_in_flight,omitempty"`
	Retry       *retryItem `json:"retry,omitempty"`
}

type retryItem struct {
	Min int `json:"min_seconds"`
	Max int `json:"max_seconds"`
}

// newPolicyItem returns nil for a group without a policy.
func newPolicyItem(p domain.DeliveryPolicy) *policyItem {
	if p == (domain.DeliveryPolicy{}) {
		return nil
	}
	item := &policyItem{Paused: p.Paused, Rate: p.Rate, MaxInFlight: p.MaxInFlight}
	if p.Retry != (domain.Backoff{}) {
		item.Retry = new(newRetryItem(p.Retry))
	}
	return item
}

// deliveryState is empty unless the policy holds messages back.
func deliveryState(paused bool, throttled domain.Throttle) string {
	switch {
	case paused:
		return "paused"
	case throttled != "":
		return "throttled"
	}
	return ""
}

// deliveryPatch is the "delivery" of a request. A nil field keeps its value, and null in the request sets it to zero.
type deliveryPatch struct {
	paused      *bool
	rate        *float64
	maxInFlight *int
	retry       *domain.Backoff
}

func parseDeliveryPatch(r *strictjson.Reader, name string) (p deliveryPatch, _ error) {
	if null, err := r.Null(); null || err != nil {
		return deliveryPatch{new(false), new(0.0), new(0), new(domain.Backoff{})}, err
	}
	if r.EmptyArray() {
		return p, nil
	}
	raw, _, err := r.Raw(strictjson.MaxDepth)
	if err != nil {
		return p, err
	}
	fields := strictjson.NewReader(raw) // a reader tells null from absent only in its outermost object
	fields.Nullable = []string{"paused", "rate", "max_in_flight", "retry"}
	err = decode.Fields{
		{"paused", decode.IntoNew(&p.paused, zeroIfNull(decode.Bool))},
		{"rate", decode.IntoNew(&p.rate, zeroIfNull(decode.Number))},
		{"max_in_flight", decode.IntoNew(&p.maxInFlight, zeroIfNull(decode.IntBetween[int](0, domain.MaxInFlight)))},
		{"retry", decode.IntoNew(&p.retry, zeroIfNull(parseRetry))},
	}.Read(fields, name)
	if err != nil {
		return p, err
	}
	return p, p.applyTo(domain.DeliveryPolicy{}).Validate()
}

func parseNewDelivery(r *strictjson.Reader, name string) (domain.DeliveryPolicy, error) {
	p, err := parseDeliveryPatch(r, name)
	return p.applyTo(domain.DeliveryPolicy{}), err
}

func parseRetry(r *strictjson.Reader, name string) (domain.Backoff, error) {
	var first, longest *int
	seconds := decode.IntBetween[int](1, int64(domain.MaxRetryDelay/time.Second))
	if err := (decode.Fields{{"min_seconds", decode.IntoNew(&first, seconds)}, {"max_seconds", decode.IntoNew(&longest, seconds)}}).Read(r, name); err != nil {
		return domain.Backoff{}, err
	}
	return domain.NewBackoff(first, longest)
}

func zeroIfNull[T any](read func(*strictjson.Reader, string) (T, error)) func(*strictjson.Reader, string) (T, error) {
	return func(r *strictjson.Reader, name string) (zero T, _ error) {
		if null, err := r.Null(); null || err != nil {
			return zero, err
		}
		return read(r, name)
	}
}

func (p deliveryPatch) applyTo(policy domain.DeliveryPolicy) domain.DeliveryPolicy {
	setIfGiven(&policy.Paused, p.paused)
	setIfGiven(&policy.Rate, p.rate)
	setIfGiven(&policy.MaxInFlight, p.maxInFlight)
	setIfGiven(&policy.Retry, p.retry)
	return policy
}

func setIfGiven[T any](field, given *T) {
	if given != nil {
		*field = *given
	}
}

// mayMoveData reports whether the patch could let a target receive messages that the old policy held back.
func (p deliveryPatch) mayMoveData(t *domain.GroupTarget) bool {
	onlyPauses := p == deliveryPatch{paused: p.paused} && p.paused != nil && *p.paused
	return t != nil && !onlyPauses
}

// auditDelivery records the policy that a request has set.
func auditDelivery(c *middleware.Call, p domain.DeliveryPolicy) {
	retry := "off"
	if p.Retry != (domain.Backoff{}) {
		retry = fmt.Sprintf("%d-%ds", p.Retry.Min/time.Second, p.Retry.Max/time.Second)
	}
	c.Info.Object.Attributes = append(c.Info.Object.Attributes,
		fmt.Sprintf("delivery=paused:%t rate:%s max_in_flight:%d retry:%s", p.Paused, strconv.FormatFloat(p.Rate, 'f', -1, 64), p.MaxInFlight, retry))
}
