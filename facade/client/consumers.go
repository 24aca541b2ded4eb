package client

import (
	"context"
	"net/http"
	"time"
)

// Consumers are those who consume from a group.
type Consumers struct {
	Consumers []Consumer `json:"consumers"` // who was there last first
	Since     time.Time  `json:"since"`     // from when on everybody is remembered
	Complete  bool       `json:"complete"`  // false if a node did not tell all
}

// Consumer is a caller at an address.
type Consumer struct {
	Actor       Actor      `json:"actor"`
	Address     string     `json:"address"` // "" for those who may not change the queue
	Waiting     int        `json:"waiting_polls"`
	LastPoll    *time.Time `json:"last_poll"`
	LastAck     *time.Time `json:"last_ack"`
	InFlight    int        `json:"in_flight_messages"`
	LeasedSince *time.Time `json:"leased_since"`
	LeasedUntil *time.Time `json:"leased_until"`
	UserAgent   string     `json:"user_agent,omitempty"` // of the latest poll; shown like Address
}

// Actor is who calls, as far as the credential tells.
type Actor struct {
	Issuer  string `json:"issuer"`
	Subject string `json:"subject"`
	Client  string `json:"client"` // program that the token was issued to
	KeyID   string `json:"key_id"` // access key
}

// Consumers tells who consumes from a group, and who holds its messages.
func (c *Client) Consumers(ctx context.Context, queue, group string) (found Consumers, err error) {
	err = c.call(ctx, http.MethodGet, groupPath(queue, group)+"/consumers", nil, nil, &found)
	return found, err
}
