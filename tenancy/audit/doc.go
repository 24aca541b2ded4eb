// Package audit defines the records of the audit trail. It chains the records, so that tampering is evident, and counts calls that are too
// frequent for one record each. It does no I/O: package trail stores the records.
package audit
