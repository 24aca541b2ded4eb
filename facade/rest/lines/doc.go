// Package lines converts a body of text or JSON lines to messages. A log shipper cannot repair or split a batch, so a bad line is
// marked or split and never rejected. Only one part of the messages is in memory at a time.
package lines
