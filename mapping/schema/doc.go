// Package schema defines the storage formats of a project's account: stream names, subjects, headers, stream configurations, records and
// receipt handles. It does no I/O. Every change must keep existing data readable.
package schema
