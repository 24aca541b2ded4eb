package domain

// Keys of NewQueue.SQS that DMS itself interprets. Those that start with "dms." hold internal state, and clients never see them.
const (
	SQSDelay    = "DelaySeconds" // the delay of new messages, in seconds
	SQSModified = "dms.modified" // the time of the last change of the attributes, in Unix seconds

	// The methods of NewQueue below read these.
	SQSDeadQueue            = "dms.dead-letter-queue"
	SQSDeduplicationEpoch   = "dms.forgot"
	SQSDeduplicatesPerGroup = "dms.once-of-group"
)

// DeadQueueID returns the ID of the queue to which the redrive policy moves dead letters, or "" if there is no such policy.
func (q NewQueue) DeadQueueID() QueueID { return QueueID(q.SQS[SQSDeadQueue]) }

// DeduplicationEpoch returns the text that prefixes the deduplication IDs of a FIFO queue. It is "" at first. Each purge replaces
// it with a random one, so that purged messages can be sent again.
func (q NewQueue) DeduplicationEpoch() string { return q.SQS[SQSDeduplicationEpoch] }

// DeduplicatesPerGroup reports whether equal deduplication IDs in different message groups of an SQS FIFO queue are different
// messages. This is fixed at creation.
func (q NewQueue) DeduplicatesPerGroup() bool { return q.SQS[SQSDeduplicatesPerGroup] != "" }
