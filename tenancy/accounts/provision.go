package accounts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"dms/tenancy"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
)

const (
	subjectUpdate = "$SYS.REQ.CLAIMS.UPDATE"
	subjectDelete = "$SYS.REQ.CLAIMS.DELETE"
	subjectLookup = "$SYS.REQ.ACCOUNT.%s.CLAIMS.LOOKUP"
	// Once enough nodes have responded, a request waits lastWithin for the others. If a node has failed to respond within the last
	// silentFor, it is probably down, and the wait is only silentWithin.
	lastWithin   = time.Second
	silentWithin = 100 * time.Millisecond
	silentFor    = 10 * time.Second
)

// Provision creates the project's account or updates its limits, and returns when a majority has it; the others fetch it on demand. It
// sends nothing if all nodes are up to date.
func (a *Accounts) Provision(ctx context.Context, p tenancy.Project) error {
	if err := p.Limits.Validate(); err != nil {
		return fmt.Errorf("provision account of project %s: %w", p.ID, err)
	}
	k, err := a.derive(p.ID)
	if err != nil {
		return fmt.Errorf("provision account: %w", err)
	}
	want, err := a.claims(p, k)
	if err != nil {
		return fmt.Errorf("provision account of project %s: %w", p.ID, err)
	}
	known, nodes, err := a.lookup(ctx, k.public)
	if err != nil {
		return fmt.Errorf("provision account of project %s: %w", p.ID, err)
	}
	differs := func(c *jwt.AccountClaims) bool {
		return !reflect.DeepEqual(c.Limits, want.Limits) || !reflect.DeepEqual(c.SigningKeys, want.SigningKeys)
	}
	if len(known) == nodes && !slices.ContainsFunc(known, differs) {
		return nil
	}
	if err := a.push(ctx, want); err != nil {
		return fmt.Errorf("provision account of project %s: %w", p.ID, err)
	}
	return nil
}

// Exists reports whether any node knows the project's account.
func (a *Accounts) Exists(ctx context.Context, id tenancy.ProjectID) (bool, error) {
	k, err := a.derive(id)
	if err != nil {
		return false, fmt.Errorf("look for account: %w", err)
	}
	known, _, err := a.lookup(ctx, k.public)
	if err != nil {
		return false, fmt.Errorf("look for account of project %s: %w", id, err)
	}
	return len(known) > 0, nil
}

func (a *Accounts) nodes() int {
	if a.opts.Members == nil {
		return a.opts.Nodes
	}
	return len(a.opts.Members())
}

// fromNonMember reports whether a response names a server that is not a member, such as a retired one that still runs.
func (a *Accounts) fromNonMember(m *nats.Msg) bool {
	var r struct{ Server struct{ Name string } }
	return a.opts.Members != nil && json.Unmarshal(m.Data, &r) == nil && r.Server.Name != "" && !slices.Contains(a.opts.Members(), r.Server.Name)
}

func (a *Accounts) majority() int { return a.nodes()/2 + 1 }

func (a *Accounts) push(ctx context.Context, c *jwt.AccountClaims) error {
	return a.command(ctx, subjectUpdate, c, a.majority())
}

// notify sends a command to all nodes. It fails unless enough nodes carry it out.
func (a *Accounts) notify(ctx context.Context, subject string, data []byte, enough int) error {
	done := 0
	var bad error
	n, err := a.request(ctx, subject, data, enough, func(m *nats.Msg) {
		if err := rejected(m); err != nil {
			bad = err
		} else {
			done++
		}
	})
	if err := cmp.Or(err, bad); err != nil {
		return err
	}
	if done < enough {
		return fmt.Errorf("%w: %d of %d, want %d", ErrUnavailable, n, a.nodes(), enough)
	}
	return nil
}

func rejected(m *nats.Msg) error {
	var r struct {
		Error *struct {
			Description string `json:"description"`
		} `json:"error"`
	}
	if err := json.Unmarshal(m.Data, &r); err != nil {
		return fmt.Errorf("%w: invalid response: %w", ErrRejected, err)
	}
	if r.Error != nil {
		return fmt.Errorf("%w: %s", ErrRejected, r.Error.Description)
	}
	return nil
}

// lookup returns the account from each node that knows it, and the number of responding nodes. It fails without a majority.
func (a *Accounts) lookup(ctx context.Context, public string) (known []*jwt.AccountClaims, nodes int, err error) {
	var bad error
	nodes, err = a.request(ctx, fmt.Sprintf(subjectLookup, public), nil, a.majority(), func(m *nats.Msg) {
		if len(m.Data) == 0 {
			return // this node does not know it
		}
		c, err := jwt.DecodeAccountClaims(string(m.Data))
		if err != nil {
			bad = fmt.Errorf("%w: unreadable account: %w", ErrRejected, err)
			return
		}
		known = append(known, c)
	})
	if err := cmp.Or(err, bad); err != nil {
		return nil, 0, err
	}
	if nodes < a.majority() {
		return nil, 0, fmt.Errorf("%w: %d of %d", ErrUnavailable, nodes, a.nodes())
	}
	return known, nodes, nil
}

// request sends to all nodes, calls each per response, and returns the count once all have responded, or soon after enough have.
func (a *Accounts) request(ctx context.Context, subject string, data []byte, enough int, each func(*nats.Msg)) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	inbox := a.opts.System.NewInbox()
	sub, err := a.opts.System.SubscribeSync(inbox)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	defer sub.Unsubscribe() //nolint:errcheck // fails only on a closed connection
	if err := a.opts.System.PublishRequest(subject, inbox, data); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	last := lastWithin
	if time.Since(time.Unix(0, a.silent.Load())) < silentFor {
		last = silentWithin
	}
	n := 0
	for n < a.nodes() {
		wait, stop := ctx, func() {}
		if n >= enough {
			wait, stop = context.WithTimeout(ctx, last)
		}
		m, err := sub.NextMsgWithContext(wait)
		stop()
		if errors.Is(err, context.DeadlineExceeded) {
			if last == lastWithin && ctx.Err() == nil {
				a.silent.Store(time.Now().UnixNano())
			}
			return n, nil
		}
		if err != nil {
			return n, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		if m.Header.Get("Status") == "503" || a.fromNonMember(m) { // with 503, the node does not serve the subject
			continue
		}
		n++
		each(m)
	}
	return n, nil
}

// StreamReplicated returns nil if at least the given number of replicas of a stream have reached the sequence.
func (a *Accounts) StreamReplicated(ctx context.Context, id tenancy.ProjectID, stream string, last uint64, least int) error {
	all, _, err := a.replicas(ctx, id)
	if err != nil {
		return err
	}
	n := 0
	for _, r := range all {
		if r.Name == stream && r.State.Last >= last {
			n++
		}
	}
	if n < least {
		return fmt.Errorf("%w: stream %s has %d complete replicas", ErrUnavailable, stream, n)
	}
	return nil
}

// Replicated returns nil if each stream of a project has that many replicas with the same messages. The project must be
// idle. JetStream itself reports a replica as current before it begins to copy a restored stream.
func (a *Accounts) Replicated(ctx context.Context, id tenancy.ProjectID, least int) error {
	all, _, err := a.replicas(ctx, id)
	if err != nil {
		return err
	}
	first, same := make(map[string]replica), make(map[string]int)
	for _, r := range all {
		if _, seen := first[r.Name]; !seen {
			first[r.Name] = r
		}
		if first[r.Name] == r {
			same[r.Name]++
		}
	}
	for name, n := range same {
		if n < least {
			return fmt.Errorf("%w: stream %s has %d complete replicas", ErrUnavailable, name, n)
		}
	}
	return nil
}

const (
	subjectLoad  = "$SYS.REQ.ACCOUNT.%s.CONNZ"
	subjectState = "$SYS.REQ.ACCOUNT.%s.INFO"
	settleWithin = 5 * time.Second
)

// Settle waits until every responding node can store the project's data, or returns ErrUnavailable after a few seconds. It must precede
// creating a stream: if one server cannot create its replica, the meta leader deletes the whole stream, even with messages in it.
func (a *Accounts) Settle(ctx context.Context, id tenancy.ProjectID) error {
	k, err := a.derive(id)
	if err != nil {
		return fmt.Errorf("settle account: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	err = a.repeat(ctx, id, func() (bool, error) {
		err := a.usable(ctx, k.public)
		return err == nil, err
	})
	if err != nil {
		return fmt.Errorf("settle account of project %s: %w", id, err)
	}
	return nil
}

// usable asks all nodes whether they have loaded the account and its storage. Nodes without storage get no replicas and do not count.
func (a *Accounts) usable(ctx context.Context, public string) error {
	// A request for the account's connections loads it. No response is needed: a node handles a connection's requests in order.
	load := fmt.Sprintf(subjectLoad, public)
	if err := a.opts.System.PublishRequest(load, a.opts.System.NewInbox(), []byte(`{"limit":1}`)); err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	var bad error
	n, err := a.request(ctx, fmt.Sprintf(subjectState, public), nil, a.majority(), func(m *nats.Msg) {
		var r struct {
			Server struct {
				Name      string `json:"name"`
				JetStream bool   `json:"jetstream"`
			} `json:"server"`
			Data struct {
				Expired   bool `json:"expired"`
				Complete  bool `json:"complete"`
				JetStream bool `json:"jetstream_enabled"`
			} `json:"data"`
		}
		if err := json.Unmarshal(m.Data, &r); err != nil {
			bad = fmt.Errorf("%w: invalid response: %w", ErrRejected, err)
			return
		}
		if r.Server.JetStream && (r.Data.Expired || !r.Data.Complete || !r.Data.JetStream) {
			bad = fmt.Errorf("%w: %s", errNotYet, r.Server.Name)
		}
	})
	switch {
	case err != nil:
		return err
	case n < a.majority(), n < a.nodes() && ctx.Err() != nil: // the last node had no time to respond
		return fmt.Errorf("%w: %d of %d", ErrUnavailable, n, a.nodes())
	}
	return bad
}
