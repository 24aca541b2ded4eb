// Package groupstate tracks one consumer group's progress in one stream: which messages are in flight and until when, which await
// redelivery, and which are settled. A message is settled once the group has finished with it: it was acknowledged,
// dead-lettered, filtered out or skipped, or has expired.
//
// A State is a state machine without a clock, locks or storage. Its caller is the queue coordinator, the node that manages
// the queue's deliveries. The coordinator supplies the time, and the stream's messages in order. It stores the State's
// operations in a log, the journal. Another node can rebuild the same state from the journal.
//
// Messages are identified by their stream sequence. "Done" and "finished" mean settled. A "place" is a zero-based index in a batch, and bit
// i of a mask selects place i. Times are Unix milliseconds, and durations are milliseconds.
package groupstate
