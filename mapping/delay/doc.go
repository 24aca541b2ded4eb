// Package delay moves delayed messages into their queues when they become due.
//
// A delayed message waits in the project's delay stream, under a subject that names its 10-second slot, or the first slot of its
// schema.Period if the delay is long. The queue's coordinator runs a Mover, which reads each slot once, when it is due soon. In case a
// Mover missed a notice, every node also runs an OverdueScanner every 20 s, which finds messages that are a minute late.
//
// JetStream's own schedules are not used: they have one-second resolution, can be 10 s late, and stall when the account is full.
package delay
