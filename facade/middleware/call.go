package middleware

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"time"

	"dms/facade/decode"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/audit"
	"dms/tenancy/base/errcode"

	"github.com/go-chi/chi/v5"
)

// A Call is one request on its way through the gate and a handler.
type Call struct {
	Route   Route
	Writer  http.ResponseWriter
	Request *http.Request
	Info    *Info

	Project tenancy.Project
	Queue   domain.QueueRef // zero unless the request names a queue
	Group   domain.GroupRef // zero unless the request names a group
	Alarm   alarm.ID        // "" unless the URL names an alarm
	Item    string          // the last other path parameter, such as a job or an access key
	Query   decode.Query
	Body    []byte
	// QueueName and GroupName are set if the URL has them instead of IDs. service.WithNames resolves them. QueueName can be an ARN.
	QueueName, GroupName string

	Signed      bool // authenticated with an access key
	QueueScoped bool // the caller has permissions on single queues only
	// VisibleNames caches the names of the queues that a queue-scoped caller may see.
	VisibleNames map[string]bool

	gate         *Gate
	sharedARN    string             // see AuthorizeShared
	upload       *upload            // nil unless the body is pending
	cancel       context.CancelFunc // nil without a body
	checkPending bool               // see DeferAuthFailures
	bodyRead     bool
	gzipped      bool
	unverified   bool // the caller was assumed, not authenticated
}

const (
	// authTimeout limits authentication and authorization.
	authTimeout = 10 * time.Second
	// opTimeout limits an operation, except for long polls. JetStream needs up to 12 s to elect a leader.
	opTimeout = 30 * time.Second
	// unauthenticatedReadTimeout is how long a client may take to send a body before it is authenticated.
	unauthenticatedReadTimeout = 10 * time.Second
	// responseTimeout is how long a client may take to receive a response.
	responseTimeout = 10 * time.Second
)

// Context returns the request's context, which includes the operation's timeout.
func (c *Call) Context() context.Context { return c.Request.Context() }

// SetTimeout cancels the call's context after d, and gives the client responseTimeout more to receive the response. The caller must
// call cancel. The server's read timeout needs no change: it ends when the request has been read.
func (c *Call) SetTimeout(d time.Duration) (cancel context.CancelFunc, err error) {
	until := time.Now().Add(d + responseTimeout)
	if err := http.NewResponseController(c.Writer).SetWriteDeadline(until); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return nil, errcode.Wrap(errcode.Internal, err)
	}
	ctx, cancel := context.WithTimeout(c.Context(), d)
	c.Request = c.Request.WithContext(ctx)
	return cancel, nil
}

func (c *Call) parseURL() error {
	object := &c.Info.Object
	for _, key := range chi.RouteContext(c.Context()).URLParams.Keys {
		value, err := c.param(key)
		if err != nil {
			return errcode.Errorf(errcode.BadParameters, "the URL has a malformed escape")
		}
		switch key {
		case "project": // already parsed during authorization
		case "queue":
			err = c.parseQueue(value)
		case "group":
			err = c.parseGroup(value)
		case "alarm":
			c.Alarm, err = parseAlarmID(value)
			object.Alarm = string(c.Alarm)
		case "access_key":
			c.Item, object.AccessKey = value, audit.Clip(value)
		default:
			c.Item = value
		}
		if err != nil {
			return err
		}
	}
	query, err := url.ParseQuery(c.Request.URL.RawQuery)
	if err != nil {
		return errcode.Errorf(errcode.BadParameters, "the query of the URL is malformed")
	}
	c.Query.Values = query
	return nil
}

// plainName matches every name that a queue, a topic or a group can have.
var plainName = regexp.MustCompile(`^[\w-]{1,256}(\.fifo)?$`)

// parseQueue reads the queue in a URL. A text in the form of an ID is never a name, so that no later queue gets the requests for a
// deleted one.
func (c *Call) parseQueue(text string) error {
	id, err := domain.ParseQueueID(text)
	if err == nil {
		if err = c.Authorize(id); err == nil {
			c.Queue, c.Info.Object.Queue = domain.QueueRef{Project: c.Project.ID, Queue: id}, text
		}
		return err
	}
	if _, _, isARN := policy.ParseARN(text); !isARN && !plainName.MatchString(strings.TrimPrefix(text, domain.TopicPrefix)) {
		return errcode.Errorf(errcode.BadQueueID, "the queue in the path is neither an ID, a name nor an ARN")
	}
	c.QueueName = text
	return nil
}

// parseGroup is parseQueue for a group.
func (c *Call) parseGroup(text string) error {
	switch id, err := domain.ParseGroupID(text); {
	case err == nil:
		c.Group, c.Info.Object.Groups = domain.GroupRef{QueueRef: c.Queue, Group: id}, []string{text}
	case plainName.MatchString(text):
		c.GroupName = text
	default:
		return errcode.Errorf(errcode.BadGroupID, "the consumer group in the path is neither an ID nor a name")
	}
	return nil
}

// param returns the decoded value of a path parameter.
func (c *Call) param(name string) (string, error) {
	if c.Request.URL.RawPath == "" {
		return chi.URLParam(c.Request, name), nil // the router matched the decoded path
	}
	return url.PathUnescape(chi.URLParam(c.Request, name))
}

func parseAlarmID(text string) (alarm.ID, error) {
	id, ok := alarm.ParseID(text)
	if !ok {
		return "", &errcode.Error{Code: errcode.AlarmNotFound}
	}
	return id, nil
}

var validHost = regexp.MustCompile(`^[A-Za-z0-9.:\[\]_-]{1,255}$`)

// BaseURL returns the scheme and host at which the client reaches this service: the public URL, or else the host of the request.
// A trusted proxy that terminates TLS reports the scheme.
func (g *Gate) BaseURL(r *http.Request) string {
	if g.deps.PublicURL != "" {
		return g.deps.PublicURL
	}
	scheme := "http://"
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") != "" && g.config.Proxies.Confidential(r) {
		scheme = "https://"
	}
	if !validHost.MatchString(r.Host) {
		return scheme + "localhost" // never echo a malformed host
	}
	return scheme + r.Host
}

// PublicHost returns the host of the public URL, or "" if none is configured.
func (g *Gate) PublicHost() string { return g.publicHost }

// IsLoopback reports whether a host, with or without a port, always means this machine.
func IsLoopback(host string) bool {
	name := strings.ToLower((&url.URL{Host: host}).Hostname())
	address, err := netip.ParseAddr(name)
	return err == nil && address.IsLoopback() || name == "localhost" || strings.HasSuffix(name, ".localhost")
}

// ClaimedScope returns the access key ID, region and service that a signature claims, unverified. Missing parts are empty.
func ClaimedScope(r *http.Request) (keyID, region, service string) {
	_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	if credential == "" {
		credential = r.URL.Query().Get("X-Amz-Credential")
	}
	parts := strings.SplitN(credential, "/", 5) // KEY/DATE/REGION/SERVICE/aws4_request
	if len(parts) >= 4 {
		region = parts[2]
	}
	if len(parts) == 5 {
		service = parts[3]
	}
	return parts[0], region, service
}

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
	owner       tenancy.ProjectID // of a shared queue
	cause       error             // for operators only
	clientGone  bool              // the client disconnected before the response
	interrupted bool              // the node stopped reading the body, which net/http treats as a disconnect
	bodyEnded   bool              // the body is complete, or the client has stopped sending it
	received    int64             // bytes of the body
	charged     int64             // those that the rate quotas have counted in advance

	address       netip.Addr   // of the client
	source        netip.Prefix // the address or network by which limits count
	forwardedHost string       // as a trusted proxy reports it
	secure        bool         // see secureTransport
	confidential  bool         // the request uses Basic authentication, over TLS or loopback

	credential    Credential // as presented, valid or not
	caller        tenancy.Identity
	authenticated bool
	member        bool // the caller belongs to the project, and the project exists
	authFailed    bool // the credential was rejected, whichever status the protocol uses for that
	sends         bool // the request sends messages
	admittedSend  bool // the request sends messages, and was within the rate quotas
	rateLimited   bool // a rate quota has rejected the request
	overLimit     bool // any limit of the project has rejected the request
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
