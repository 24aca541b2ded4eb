package domain

import "dms/tenancy/base/errcode"

// NewGroup is a consumer group to make. It begins at Position. The default is AtBegin, or AtEnd for a group with a target.
type NewGroup struct {
	Name     string
	Position *Position
	Routing  Routing
	Owner    string // see NewQueue.Owner
}

// Group is an existing consumer group. The counters are zero unless requested.
type Group struct {
	Ref   GroupRef
	Name  string
	Owner string
	// MessageTags are what the group consumes, nil for all messages.
	MessageTags []string
	Match       Match
	Counters
	Routing Routing
	// TargetStatus is set for a group with a target, if counters were requested.
	TargetStatus *TargetStatus
	// Throttled is set only if counters were requested.
	Throttled Throttle
	// FilterFailure is set for a group whose filter has failed, if counters were requested.
	FilterFailure *FilterFailure
	Outcomes      *GroupOutcomes // if they were requested
}

// Counters of one group. They are exact when nothing is in flight.
type Counters struct {
	Produced       int64 // retained messages of the queue
	Consumed       int64 // retained messages the group has settled, dead letters included
	Available      int64 // retained messages the group has not settled
	DeadProduced   int64 // dead letters the group has made
	DeadAvailable  int64 // dead letters not yet acknowledged
	OutstandingNow int64 // of Available, those in flight or being requeued at this moment
	Delayed        int64 // of OutstandingNow, those that the delay of a FIFO queue hides; only for the group of SQS clients
}

// ValidateGroupName checks a group's name: 1 to 32 letters, digits, "-" and "_".
func ValidateGroupName(name string) error {
	if n := len(name); n < 1 || n > maxGroupName {
		return errcode.Errorf(errcode.BadGroupName, "the group name must have 1 to 32 characters")
	}
	if !plainName(name) {
		return errcode.Errorf(errcode.BadNameChars, "the name may contain only letters, digits, hyphens and underscores")
	}
	return nil
}

// GroupView says which counters a list of groups has.
type GroupView struct {
	Counters    bool // Produced, Consumed, Available
	DeadLetters bool // DeadProduced, DeadAvailable
	Outcomes    bool
}
