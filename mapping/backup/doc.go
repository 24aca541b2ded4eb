// Package backup reads a project that is in use. The copy is complete because every move stores the message at its destination
// before it acknowledges or removes the original:
//
//   - The journals (the logs of consumer-group progress) are read first. Any message that they
//     record as finished reached its destination before all later reads.
//   - A message that was copied stays in the backup, even if it is removed afterwards.
//   - If messages were removed before they could be copied, every stream that they may have moved
//     to is read again.
//   - The queue records (settings and groups) are read after the journals, and determine which
//     queues the backup contains. A queue that is created or resumed later matters only as a
//     destination of removed messages.
package backup
