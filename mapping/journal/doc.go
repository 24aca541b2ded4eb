// Package journal stores the consumer-group state of a queue as a replicated log of pages.
//
// Only the queue's coordinator writes. Each write names the page that it follows, and JetStream rejects it if another
// page was stored meanwhile. That fences a replaced coordinator. A snapshot replaces all pages before it.
// See DESIGN.md for sizes and limits.
package journal
