// Package trail stores audit records. Each project has a replicated stream for them
// in its own account, and the service has one in its account. Package audit defines the content of
// a record.
package trail
