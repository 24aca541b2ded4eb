package audit

import (
	"context"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"dms/tenancy"
)

type Kind string

const (
	Change    Kind = "change"  // one call that has changed something, or may have
	Rejection Kind = "refusal" // the number of rejected calls
	Use       Kind = "use"     // the number of calls that moved messages or issued tokens
)

// Actor is the caller, as far as the credential identifies it.
type Actor struct {
	Issuer  string `json:"issuer,omitempty"`
	Subject string `json:"subject,omitempty"`
	Client  string `json:"client,omitempty"`   // program that got the token
	KeyID   string `json:"key_id,omitempty"`   // access key
	TokenID string `json:"token_id,omitempty"` // never the token itself
}

func ActorOf(id tenancy.Identity) Actor {
	return Actor{
		Issuer: Clip(id.Issuer), Subject: Clip(id.Subject), Client: Clip(id.Client),
		KeyID: Clip(id.KeyID), TokenID: Clip(id.TokenID),
	}
}

// Is reports whether the name is the actor's subject, access key or client.
func (a Actor) Is(name string) bool {
	return name != "" && (a.Subject == name || a.KeyID == name || a.Client == name)
}

// Object is the resource that was changed or used. It has no secrets and no message contents.
type Object struct {
	Project   tenancy.ProjectID `json:"project,omitempty"` // only where it is not the project of the trail
	Queue     string            `json:"queue,omitempty"`
	Queues    []string          `json:"queues,omitempty"` // of a change to several
	Groups    []string          `json:"groups,omitempty"`
	Alarm     string            `json:"alarm,omitempty"`
	Member    string            `json:"member,omitempty"`     // of the storage cluster
	AccessKey string            `json:"access_key,omitempty"` // its id
	Token     string            `json:"token,omitempty"`      // its id

	QueueNames []string `json:"queue_names,omitempty"` // of deleted queues
	Sequence   uint64   `json:"sequence,omitempty"`    // of a skipped or dead-lettered message

	Destination string   `json:"destination,omitempty"` // of moved messages: a queue ID, or "sources"
	Attributes  []string `json:"attributes,omitempty"`  // SQS attributes and delivery policies that were set, each as a clipped "name=value"
	Targets     []string `json:"targets,omitempty"`     // IDs of the queues that the groups deliver to
	Endpoints   []string `json:"endpoints,omitempty"`   // scheme, host and port of the URLs that the groups deliver to

	Source   string `json:"source,omitempty"`   // of a purge
	Messages *int64 `json:"messages,omitempty"` // removed by a purge; nil if unknown, and for a dry run

	Names       map[string]string `json:"names,omitempty"` // of the IDs above, at the time of the record
	Changes     []FieldChange     `json:"changes,omitempty"`
	MoreChanges int               `json:"more_changes,omitempty"` // left out of Changes to limit the record's size
	Unchanged   bool              `json:"unchanged,omitempty"`    // everything that the call was to create or set was already so
}

// Count is the number of calls of one kind. An empty field stands for several values.
type Count struct {
	Action string            `json:"action,omitempty"`
	Actor  Actor             `json:"actor,omitzero"`  // for rejections, that of the first call
	Queue  string            `json:"queue,omitempty"` // whose messages were looked at
	Source string            `json:"source,omitempty"`
	Code   string            `json:"code,omitempty"`    // why the calls were rejected
	Target tenancy.ProjectID `json:"project,omitempty"` // project of the first call
	Calls  int64             `json:"calls"`
}

// Record is one stored entry of a trail.
type Record struct {
	Time time.Time `json:"time"` // of the response, or the end of the time for which calls were counted; UTC
	Kind Kind      `json:"kind"`
	Node string    `json:"node"` // that has written the record

	// for Change
	Actor     Actor  `json:"actor,omitzero"`
	Source    string `json:"source,omitempty"` // address of the client
	Action    string `json:"action,omitempty"` // name of the operation in openapi.yaml
	Object    Object `json:"object,omitzero"`
	Status    int    `json:"status,omitempty"` // after 5xx it is not known whether anything was changed
	Code      string `json:"code,omitempty"`   // published error code
	RequestID string `json:"request_id,omitempty"`
	DryRun    bool   `json:"dry_run,omitempty"` // the call was a preview, and changed nothing

	// for Rejection and Use
	Since  *time.Time `json:"since,omitempty"`
	Counts []Count    `json:"counts,omitempty"`
}

// Matches reports whether the record has one of the comma-separated actions, and the actor. Empty means any.
func (r Record) Matches(actions, actor string) bool {
	matches := func(c Count) bool {
		return (actions == "" || slices.Contains(strings.Split(actions, ","), c.Action)) && (actor == "" || c.Actor.Is(actor))
	}
	if r.Kind == Change {
		return matches(Count{Action: r.Action, Actor: r.Actor})
	}
	return slices.ContainsFunc(r.Counts, matches)
}

const maxText = 256 // bytes of each text that a caller or an identity provider chooses

// Clip shortens a text that a caller or an identity provider has chosen, and replaces invalid UTF-8.
func Clip(s string) string {
	if len(s) <= maxText {
		return strings.ToValidUTF8(s, "\uFFFD")
	}
	cut := maxText
	for cut > 0 && !utf8.RuneStart(s[cut]) {
		cut--
	}
	return strings.ToValidUTF8(s[:cut], "\uFFFD")
}

type Origin struct {
	Source    string // address of the client
	Network   string // rejections are counted together for each network
	RequestID string
}

type originKey struct{}

func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}

const MaxPage = 200 // records

// Query selects records of a trail.
type Query struct {
	From, To      time.Time // time in the record; From is included, To is not; zero is no limit
	Action, Actor string    // empty is any
	Kind          Kind      // empty is any
	Queue         string    // ID of a queue that the record names; empty is any
	OldestFirst   bool
	Limit         int    // 1 to MaxPage
	After         uint64 // Page.Next of the page before; 0 for the first page
}

// Selects reports whether a record passes all filters of the query.
func (q Query) Selects(r Record) bool {
	return (q.From.IsZero() || !r.Time.Before(q.From)) && (q.To.IsZero() || r.Time.Before(q.To)) &&
		(q.Kind == "" || r.Kind == q.Kind) && (q.Queue == "" || r.namesQueue(q.Queue)) && r.Matches(q.Action, q.Actor)
}

// namesQueue reports whether the queue was changed, browsed, or made the destination of messages.
func (r Record) namesQueue(id string) bool {
	o := r.Object
	return o.Queue == id || o.Destination == id || slices.Contains(o.Queues, id) || slices.Contains(o.Targets, id) ||
		slices.ContainsFunc(r.Counts, func(c Count) bool { return c.Queue == id })
}

type Entry struct {
	Sequence uint64
	Record   Record
	Hash     []byte
}

type Page struct {
	Entries []Entry
	// Next is the next page's After, or 0 at the end. A search scans a limited number of records, so any page can be short or empty.
	Next uint64
}

// Report is the result of checking a whole trail.
type Report struct {
	First, Last uint64 // sequences; both 0 if there never was a record
	Records     int64
	From, To    time.Time // times of the first and the last record
	Head        []byte    // hash of the last record; if it is noted down, later changes before it show
	Broken      *Break    // nil if the chain is intact
}

// Break is the first mistake in a chain.
type Break struct {
	Sequence uint64
	Reason   string
}

func (b *Break) Error() string { return b.Reason }

// Service stands for the service's own trail. It has the calls of operators, and rejections of callers that belong to no project.
const Service = tenancy.Control
