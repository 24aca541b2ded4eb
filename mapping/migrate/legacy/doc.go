// Package legacy reads and deletes the consumer-group state of version 0.1.0.
//
// That version kept the state of a standard queue's group in a JetStream consumer, and all other state in records called
// cursors. A coordinator imports it into the journal once no node of that version is running.
//
// JetStream does not report which messages of a consumer are pending, so the import requeues all candidates and observes
// which return. Those stay hidden for 31 s, and their old receipt handles work until they are redelivered.
package legacy
