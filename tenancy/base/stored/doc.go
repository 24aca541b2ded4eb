// Package stored reads records of other versions. It keeps unknown fields, and lists the records that it cannot read.
package stored
