package domain

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"
)

// MaxFilterSteps limits the work of one CEL filter or SNS filter policy on one message. A step is about the work of comparing two
// numbers, and keeps at most a few bytes of memory.
const MaxFilterSteps = 5_000_000

// ErrFilterCost is the error of a Meter that has reached MaxFilterSteps.
var ErrFilterCost = errors.New("the filter exceeded its evaluation cost limit")

// Meter bounds one evaluation of a filter, and stops it when its context ends. It is not safe for concurrent use.
type Meter struct {
	ctx            context.Context
	spent, checkAt int
	err            error
}

func NewMeter(ctx context.Context) *Meter { return &Meter{ctx: ctx} }

// Spend charges for work that is about to be done, and reports whether it may be done. After the first false, every call returns false.
func (m *Meter) Spend(steps int) bool {
	m.spent += steps
	return m.spent < m.checkAt || m.check()
}

func (m *Meter) check() bool {
	const checkEvery = 10_000
	switch {
	case m.err != nil:
	case m.ctx.Err() != nil:
		m.err = context.Cause(m.ctx)
	case m.spent > MaxFilterSteps:
		m.err = ErrFilterCost
	default:
		m.checkAt = min(m.spent+checkEvery, MaxFilterSteps+1)
	}
	return m.err == nil
}

// SpendOnNumber charges for parsing a decimal number. Long mantissas and extreme exponents take a slow path in strconv.
func (m *Meter) SpendOnNumber(text string) bool {
	steps := 2 + len(text)/4
	if exponent := strings.IndexAny(text, "eE"); len(text) > 40 || exponent >= 0 && len(strings.TrimLeft(text[exponent+1:], "+-")) > 2 {
		steps += 1000
	}
	return m.Spend(steps)
}

// Err returns ErrFilterCost or the context's cause once Spend has returned false.
func (m *Meter) Err() error { return m.err }

// Conclude returns the result of an evaluation: v, unless the meter stopped it. The error is the context's.
func (m *Meter) Conclude(v Verdict) (Verdict, error) {
	switch m.err {
	case nil:
		return v, nil
	case ErrFilterCost:
		return Verdict{Failed: true, OverLimit: true, Reason: ErrFilterCost.Error()}, nil
	}
	return Verdict{}, m.err
}

// Verdict is the result of a filter for one message.
type Verdict struct {
	Matches bool
	// Failed means that the filter could not be evaluated. A group delivers such a message, and a search does not select it.
	Failed    bool
	OverLimit bool // it failed by exceeding MaxFilterSteps
	// Reason describes a failure, without message content. If an explanation was requested, it also describes a mismatch, and can
	// then quote the message.
	Reason string
}

// Delivers reports whether a consumer group with the filter gets the message.
func (v Verdict) Delivers() bool { return v.Matches || v.Failed }

// FilterFailure is the last failure of a group's current filter since the queue's coordinator started.
type FilterFailure struct {
	Reason    string    `json:"Reason"` // never contains message content
	OverLimit bool      `json:"OverLimit"`
	At        time.Time `json:"At"`
}

// FilterTest is a request to test whether a filter matches a message.
type FilterTest struct {
	Group    GroupID // whose filter or subscription is tested; "" for Routing
	Routing  Routing
	Sequence uint64    // of a stored message; 0 for ID or Message
	ID       MessageID // of a stored message; "" for Sequence or Message
	Message  Message
}

// SearchFailures counts the messages that a search did not select because its expression failed on them.
type SearchFailures struct {
	Count int64  `json:"count"`
	First string `json:"first"` // never contains message content
}

// Add includes later failures.
func (f *SearchFailures) Add(later SearchFailures) {
	f.Count, f.First = f.Count+later.Count, cmp.Or(f.First, later.First)
}
