package client

import "encoding/json"

// DeliveryPolicy limits how a group's messages are delivered. A zero field sets no limit.
type DeliveryPolicy struct {
	Paused      bool        `json:"paused"`
	Rate        float64     `json:"rate,omitempty"` // messages a second
	MaxInFlight int         `json:"max_in_flight,omitempty"`
	Retry       RetryDelays `json:"retry,omitzero"`
}

// RetryDelays are the bounds of a retry delay that doubles with each failure. In a request, 0 selects the default.
type RetryDelays struct {
	MinSeconds int `json:"min_seconds,omitempty"`
	MaxSeconds int `json:"max_seconds,omitempty"`
}

// DeliveryChange sets parts of a delivery policy. A nil field changes nothing, and a pointer to zero removes the limit.
type DeliveryChange struct {
	Paused      *bool        `json:"paused,omitempty"`
	Rate        *float64     `json:"rate,omitempty"`
	MaxInFlight *int         `json:"max_in_flight,omitempty"`
	Retry       *RetryDelays `json:"retry,omitempty"`
}

// MarshalJSON writes zero retry delays as null, which removes the backoff.
func (c DeliveryChange) MarshalJSON() ([]byte, error) {
	type plain DeliveryChange
	if c.Retry == nil || *c.Retry != (RetryDelays{}) {
		return json.Marshal(plain(c))
	}
	return json.Marshal(struct {
		plain
		Retry *RetryDelays `json:"retry"`
	}{plain: plain(c)})
}
