package sqsqueue

import (
	"errors"

	"dms/facade/sqs"
	"dms/mapping/domain"
)

// Reasons why a queue cannot be the dead-letter queue of another.
var (
	ErrOtherMode   = errors.New("must have the same queue_mode")
	ErrNotAdmitted = errors.New("has a RedriveAllowPolicy that does not admit this queue")
)

// CheckDeadLetterQueue returns the first of a source's ARNs under which it may send its dead letters to a queue with the given
// attributes. A queue can be its own dead-letter queue, which sends a failed message to its end.
func CheckDeadLetterQueue(target sqs.Attributes, source domain.Mode, sourceARNs ...string) (admitted string, _ error) {
	if (target[sqs.FifoQueue] == "true") != (source == domain.FIFO) {
		return "", ErrOtherMode
	}
	for _, arn := range sourceARNs {
		if allowed, _ := target.Allows(arn); allowed { // an invalid policy allows nothing
			return arn, nil
		}
	}
	return "", ErrNotAdmitted
}

// Bind records in the stored attributes which queue their redrive policy means. With followName the policy also applies to a later
// queue of that name, which only a manager of the whole project may ask for.
func Bind(stored sqs.Attributes, target domain.QueueID, followName bool) {
	if stored[domain.SQSDeadQueue] = string(target); followName {
		stored[domain.SQSDeadQueueARN] = stored.Redrive().Target
	}
}
