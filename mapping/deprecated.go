package mapping

import "dms/mapping/domain"

// Run is a range of deliveries of one group to one node.
//
// Deprecated: the queue coordinator makes all deliveries, so nodes no longer track them.
type Run struct {
	Consumer uint64 `json:"c"`           // consumer sequence of the first delivery
	Stream   uint64 `json:"s,omitempty"` // stream sequence of the first delivery; 0 for redeliveries
	Count    uint64 `json:"n"`
}

// Given always returns nil. It used to list the deliveries of a consumer group to this node.
//
// Deprecated: the queue coordinator makes all deliveries, so nodes no longer track them.
func (b *Broker) Given(group domain.GroupRef, from, to uint64) []Run { return nil }

// ConsumerStats has the statistics of a JetStream consumer of version 0.1.0.
//
// Deprecated: use StreamStats.Groups.
type ConsumerStats struct {
	Name        string `json:"n"`
	Pending     uint64 `json:"p,omitempty"` // number of messages not yet delivered
	Outstanding uint64 `json:"o,omitempty"` // number of messages delivered but not acknowledged
	Waiting     uint64 `json:"w,omitempty"` // number of waiting pull requests
	Delivered   uint64 `json:"d,omitempty"` // last delivered sequence
	Floor       uint64 `json:"f,omitempty"` // sequence up to which all messages are acknowledged
}

// Settled does nothing.
//
// Deprecated: the queue coordinator records acknowledgements, so nodes no longer notify each other.
func (b *Broker) Settled(group domain.GroupRef, gen uint32, sequences []uint64) {}
