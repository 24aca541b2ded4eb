// Package schema defines the storage formats of a project's account: stream names, subjects, headers, stream
// configurations, metadata records and receipt handles. It does no I/O. All of these formats are persisted, so every
// change must keep existing data readable.
package schema
