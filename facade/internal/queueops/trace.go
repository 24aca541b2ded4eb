package queueops

import (
	"net/http"
	"regexp"

	"dms/mapping/dms"
)

// sampledParent matches a W3C traceparent of version 0 with the sampled flag, and zeroID one with an invalid ID.
var (
	sampledParent = regexp.MustCompile(`^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f][13579bdf]$`)
	zeroID        = regexp.MustCompile(`-0{32}-|-0{16}-`)
)

// keepTrace stores the sender's trace context with its messages, so that it reaches HTTP targets even if the node exports no traces.
// A node that does replaces it with its own span.
func keepTrace(h http.Header, messages []dms.Message) {
	if parent := h.Get("Traceparent"); parent != "" && sampledParent.MatchString(parent) && !zeroID.MatchString(parent) {
		for i := range messages {
			messages[i].Trace = parent
		}
	}
}
