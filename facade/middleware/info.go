package middleware

import (
	"context"
	"net/netip"

	"dms/tenancy"
	"dms/tenancy/audit"
)

// Info collects the facts about a request that the log, the metrics, the audit trail and the limits need. Handlers add to it.
type Info struct {
	RequestID string
	Action    string       // name of the operation, "" if the URL is unknown
	Code      string       // error code that the client received
	Object    audit.Object // the object of the call
	DryRun    bool         // the call is a preview and changes nothing
	Inspects  bool         // the call shows messages: the audit trail counts successes by queue
	CountUse  bool         // the call moves messages or issues a token: the audit trail counts successes
	// AWSService is "SQS", "SNS" or "STS" if Action is an action of that service.
	AWSService string

	protocol    Protocol
	route       string
	project     tenancy.ProjectID
	cause       error // for operators only
	clientGone  bool  // the client disconnected before the response
	interrupted bool  // the node stopped reading the body, which net/http treats as a disconnect
	received    int64 // bytes of the body

	address       netip.Addr   // of the client
	source        netip.Prefix // the address or network by which limits count
	forwardedHost string       // as a trusted proxy reports it
	confidential  bool         // the request uses Basic authentication, over TLS or loopback

	credential    Credential // as presented, valid or not
	caller        tenancy.Identity
	authenticated bool
	member        bool // the caller belongs to the project, and the project exists
	authFailed    bool // the credential was rejected, whichever status the protocol uses for that
	sends         bool // the request sends messages
	anonymous     bool // the request has no credential and needs none, so a 401 is not a failure
}

type infoKey struct{}

// InfoOf returns the Info of a request, or an unused one if the context has none.
func InfoOf(ctx context.Context) *Info {
	if info, ok := ctx.Value(infoKey{}).(*Info); ok {
		return info
	}
	return &Info{}
}

// RecordUndelivered records that the response did not reach the client.
func (i *Info) RecordUndelivered(cause error) { i.clientGone, i.cause = true, cause }

func addressText(info *Info) string {
	if !info.address.IsValid() {
		return ""
	}
	return info.address.String()
}

// sourceText returns the address or network by which rejections are counted.
func sourceText(info *Info) string {
	switch s := info.source; {
	case !s.IsValid():
		return ""
	case s.IsSingleIP():
		return s.Addr().String()
	default:
		return s.String()
	}
}
