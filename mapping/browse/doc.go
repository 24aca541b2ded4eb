// Package browse reads stored messages without consuming them: it peeks, searches, finds a message by its ID, and tells a
// message's history in each consumer group.
package browse
