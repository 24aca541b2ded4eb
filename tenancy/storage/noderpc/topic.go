package noderpc

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dms/tenancy/base/panics"

	"github.com/nats-io/nats.go"
)

const defaultTimeout = time.Second

// Members defines "all nodes".
type Members interface {
	// Names returns the last known members, including those that are down. The caller must not modify the result.
	Names() []string
	// Refresh brings Names up to date. It fails if the membership cannot be determined.
	Refresh(context.Context) error
}

// Fixed is a list of members that cannot change, because they all run in this process.
type Fixed []string

func (f Fixed) Names() []string               { return f }
func (f Fixed) Refresh(context.Context) error { return nil }

// Endpoint sends and serves requests for one node.
type Endpoint struct {
	Conn    *nats.Conn // to the control account
	Name    string     // of this node
	Members Members
	Log     *slog.Logger

	rounds rounds
}

// Among returns an endpoint that sends its requests to the named nodes.
func (e *Endpoint) Among(names []string) *Endpoint {
	return &Endpoint{Conn: e.Conn, Name: e.Name, Members: Fixed(names), Log: e.Log}
}

func (e *Endpoint) Count() int { return len(e.Members.Names()) }

// Raw is a request or response that is sent as it is. All other types are sent as JSON.
type Raw []byte

// A Topic is one kind of request Q with its response A. Nodes of different versions exchange its name and both encodings.
type Topic[Q, A any] struct {
	Name    string
	Timeout time.Duration // how long Call waits; 0 means one second
	// Failure is logged at Level if this node cannot respond. The default is a general debug message.
	Failure string
	Level   slog.Level
}

// Serve responds to requests, one at a time, until stop is called.
func (t Topic[Q, A]) Serve(e *Endpoint, respond func(Q) (A, error)) (stop func(), err error) {
	return t.ServeParts(e, func(q Q) ([]A, error) {
		a, err := respond(q)
		return []A{a}, err
	})
}

// ServeParts is Serve for responses that can exceed one message. respond must return at least one part.
// If it panics, this node sends no response, and backs off from equal requests.
func (t Topic[Q, A]) ServeParts(e *Endpoint, respond func(Q) ([]A, error)) (stop func(), err error) {
	serve := func(body string) ([][]byte, error) {
		q, err := decode[Q]([]byte(body))
		if err != nil {
			return nil, err
		}
		parts, err := respond(q)
		encoded := make([][]byte, len(parts))
		for i := 0; i < len(parts) && err == nil; i++ {
			encoded[i], err = encode(parts[i])
		}
		return encoded, err
	}
	var failed panics.Backoff
	return e.serve(t.Name, func(body string) (parts [][]byte, err error) {
		err = failed.Do(e.Log, "response", body, func() (err error) {
			parts, err = serve(body)
			return err
		}, "topic", t.Name)
		return parts, err
	}, func(err error) {
		if t.Failure == "" {
			e.Log.Debug("failed to respond to another node", "topic", t.Name, "err", err)
		} else {
			e.Log.Log(context.Background(), t.Level, t.Failure, "err", err)
		}
	})
}

// Responses is the result of a request to all nodes.
type Responses[A any] struct {
	All     []A            // the parts of all responses, in order of arrival
	ByNode  map[string][]A // the same parts, by sender
	Members int            // how many members were called
	Missing []string       // the members that did not respond
}

func (r Responses[A]) Responded() int { return r.Members - len(r.Missing) }

// Call waits until every member has responded, or until the topic's timeout. A missing response is not an error.
func (t Topic[Q, A]) Call(ctx context.Context, e *Endpoint, q Q) (Responses[A], error) {
	return t.CallAllBut(ctx, e, 0, q)
}

// CallCurrent is Call for decisions that cannot be undone. It fails if the current members cannot be determined.
func (t Topic[Q, A]) CallCurrent(ctx context.Context, e *Endpoint, q Q) (Responses[A], error) {
	if err := e.Members.Refresh(ctx); err != nil {
		return Responses[A]{}, err
	}
	return t.Call(ctx, e, q)
}

// CallAllBut is Call, but does not wait for the slowest n members. It always waits for at least one.
func (t Topic[Q, A]) CallAllBut(ctx context.Context, e *Endpoint, n int, q Q) (Responses[A], error) {
	body, err := encode(q)
	if err != nil {
		return Responses[A]{}, err
	}
	names := e.Members.Names()
	responses, err := e.call(ctx, t.Name, string(body), names, max(len(names)-n, 1), cmp.Or(t.Timeout, defaultTimeout))
	r := Responses[A]{ByNode: make(map[string][]A), Members: len(names)}
	for _, a := range responses {
		for _, raw := range a.Parts {
			part, err := decode[A](raw)
			if err != nil {
				return Responses[A]{}, fmt.Errorf("decode response of %s: %w", a.Node, err)
			}
			r.All, r.ByNode[a.Node] = append(r.All, part), append(r.ByNode[a.Node], part)
		}
	}
	r.Missing = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return r.ByNode[name] != nil })
	return r, err
}

func encode(v any) ([]byte, error) {
	if raw, ok := v.(Raw); ok {
		return raw, nil
	}
	return json.Marshal(v)
}

func decode[T any](data []byte) (v T, err error) {
	if raw, ok := any(&v).(*Raw); ok {
		*raw = data
	} else {
		err = json.Unmarshal(data, &v)
	}
	return v, err
}
