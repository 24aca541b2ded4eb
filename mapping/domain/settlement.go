package domain

import "time"

// Settlement is the outcome of one request that settles, fails or hides deliveries, through any API.
type Settlement struct {
	Group   GroupRef
	Kind    Kind // Live or Dead
	Begin   time.Time
	Entries int   // receipt handles in the request
	Settled int   // entries acknowledged or deleted
	Failed  int   // entries failed or released
	Err     error // of the whole request; if set, the counts are meaningless
	// Forwarded marks a batch that the coordinator settled for a group with a target. It is not a request.
	Forwarded bool
}

// CountPrefix records the result of an acknowledgement that stops at the first failure.
func (s *Settlement) CountPrefix(acks []Ack, settled int, err error) {
	s.Entries, s.Settled, s.Err = len(acks), settled, err
	for _, a := range acks[settled:] {
		if !a.Success {
			s.Failed++
		}
	}
}

// CountEach records the result of an acknowledgement with independent entries.
func (s *Settlement) CountEach(acks []Ack, rejected []error, err error) {
	s.Entries, s.Err = len(acks), err
	for i, why := range rejected {
		switch {
		case why != nil:
		case acks[i].Success:
			s.Settled++
		default:
			s.Failed++
		}
	}
}

// CountUses records the result of SQS deletes and visibility changes. A visibility of zero is a failure.
func (s *Settlement) CountUses(uses []HandleUse, rejected []error, err error) {
	s.Entries, s.Err = len(uses), err
	for i, why := range rejected {
		switch {
		case why != nil:
		case uses[i].Delete:
			s.Settled++
		case uses[i].Hide == 0:
			s.Failed++
		}
	}
}
