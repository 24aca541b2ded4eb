// Package stored reads records that another version of the service has written. It keeps the fields that a
// newer version has added, and lists the records that this version cannot read.
package stored
