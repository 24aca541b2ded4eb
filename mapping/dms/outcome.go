package dms

// Outcome is how a message left a consumer group's backlog. The first outcome is final.
type Outcome string

const (
	OutcomeAcknowledged Outcome = "acknowledged"  // by a consumer, or delivered to the group's target
	OutcomeDeadLettered Outcome = "dead_lettered" // to the group's dead letters or a dead-letter queue
	OutcomeFiltered     Outcome = "filtered"      // by the group's filter, filter policy or tags
	OutcomeDiscarded    Outcome = "discarded"     // by a subscription without a usable queue
	OutcomeSkipped      Outcome = "skipped"       // or purged, or missed by an unconfirmed subscription
	OutcomeExpired      Outcome = "expired"       // read or not
	OutcomeUnknown      Outcome = "unknown"       // not recorded, for example by an earlier version
)

// OutcomeCounts has the number of messages with each outcome.
type OutcomeCounts struct {
	Acknowledged, DeadLettered, Filtered, Discarded, Skipped, Expired, Unknown int64
}

// Sum is the number of messages with any outcome.
func (c OutcomeCounts) Sum() int64 {
	return c.Acknowledged + c.DeadLettered + c.Filtered + c.Discarded + c.Skipped + c.Expired + c.Unknown
}

// Account divides a set of messages into the backlog and the outcomes.
type Account struct {
	OutcomeCounts
	Backlog int64 // includes messages that the group's filter or tags have not been applied to yet
	// Incomplete means that some outcomes were not recorded, so each count is a lower bound.
	Incomplete bool
}

// OutcomeTotals are a group's counts since its creation, including redriven messages. A seek does not reset them.
type OutcomeTotals struct {
	Known bool // false if the coordinator has reported none
	OutcomeCounts
	FilterErrors int64
}

// GroupOutcomes accounts for every message of a consumer group.
type GroupOutcomes struct {
	Account              // the queue's messages since the group's start or last seek
	Redriven     Account // dead letters that were redriven to the group
	FilterErrors int64   // evaluations that failed, and so selected their message
}
