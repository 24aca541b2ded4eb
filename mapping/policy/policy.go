// Package policy compiles and evaluates the access policies of queues and topics, in the language of AWS IAM. It does no I/O.
//
// A caller of the owner's project is allowed unless a Deny applies, because its permissions take the place of an identity policy.
// A caller of another project also needs an Allow that names its account, which that project had when the policy was set.
package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/tenancy"
)

// A Policy is compiled for one queue or topic. It is immutable. A nil Policy denies nothing.
type Policy struct {
	Source
	statements []statement
	denied     actionSet // the actions of all enforced Deny statements
	// grantees has the project that each account of an Allow means. Statements grant nothing to other accounts.
	grantees map[string]tenancy.ProjectID
}

type statement struct {
	name    string // the Sid, or else the position
	text    string // compact JSON
	deny    bool   // also for a malformed statement that may be meant to deny
	problem error  // why the statement cannot be evaluated
	// malformed means that the text is not recognizable as a statement, and wholeDocument that it stands for a text that is no policy.
	malformed, wholeDocument bool
	mistakes                 []string // describe the values that can match nothing
	elsewhere                bool     // Resource excludes this queue or topic
	actions                  actionSet
	principals               principals
	conditions               []condition
	accounts                 []string // those that the statement names literally, in Principal or in a condition that is not negated
}

// Compile compiles a stored policy, and returns nil if there is none. A statement that cannot be evaluated has no effect; see Check.
func Compile(s Source) *Policy {
	if s.Text == "" {
		return nil
	}
	p := &Policy{Source: s, statements: parse(s), grantees: s.Grantees()}
	for _, st := range p.statements {
		switch {
		case !st.deny:
		case st.problem != nil: // it may be the limit of an Allow
			p.grantees = nil
		case !st.elsewhere:
			p.denied |= st.actions
		}
	}
	return p
}

// Check returns an error if the text is no policy, or has a Deny that cannot be evaluated. It accepts the problems that the previous
// policy, which may be nil, has too.
func (p *Policy) Check(previous *Policy) error {
	for _, st := range p.all() {
		unacceptable := st.malformed || st.deny && st.problem != nil
		if unacceptable && !slices.ContainsFunc(previous.all(), func(old statement) bool { return old.problem != nil && old.text == st.text }) {
			return st.rejection()
		}
	}
	return nil
}

func (p *Policy) all() []statement {
	if p == nil {
		return nil
	}
	return p.statements
}

// MayDeny reports whether any caller of the owner's project can be denied the action. It spares most requests the evaluation.
func (p *Policy) MayDeny(a Action) bool { return p != nil && p.denied&p.bit(a) != 0 }

// A Decision is the result of an evaluation.
type Decision struct {
	Allowed bool
	// Statement names the Deny that applies, or the Allow that admits another project. It is empty if no statement decides.
	Statement string
}

// Evaluate decides a request.
func (p *Policy) Evaluate(r *Request) Decision {
	if p == nil {
		return Decision{Allowed: r.From == ""}
	}
	action := p.bit(r.Action)
	d := Decision{Allowed: r.From == "" && r.Account == p.Account}
	r.onTopic = p.IsTopic()
	for i := range p.statements {
		switch st := &p.statements[i]; {
		case st.deny:
			if st.mismatch(action, r) == "" {
				return Decision{Statement: st.name}
			}
		case !d.Allowed && st.mismatch(action, r) == "" && p.withholds(st, action, r) == "":
			d = Decision{Allowed: true, Statement: st.name}
		}
	}
	return d
}

// mismatch returns why the statement does not apply to a request, or "" if it does.
func (st *statement) mismatch(action actionSet, r *Request) string {
	switch {
	case st.problem != nil:
		return "it cannot be evaluated"
	case st.elsewhere:
		return "the resource does not match"
	case st.actions&action == 0:
		return "the action does not match"
	case !st.principals.match(r):
		return "the principal does not match"
	}
	for i := range st.conditions {
		if c := &st.conditions[i]; !c.holds(r) {
			return c.failure
		}
	}
	return ""
}

// A Step is the result of one statement for a request.
type Step struct {
	Statement string
	Deny      bool
	Mismatch  string // why the statement does not apply; "" if it does
}

// Explain returns the result of each statement.
func (p *Policy) Explain(r *Request) (steps []Step) {
	for _, st := range p.all() {
		r.onTopic = p.IsTopic()
		step := Step{Statement: st.name, Deny: st.deny, Mismatch: st.mismatch(p.bit(r.Action), r)}
		if st.problem != nil {
			step.Mismatch += ": " + st.problem.Error()
		} else if !st.deny && step.Mismatch == "" && r.Account != p.Account {
			step.Mismatch = p.withholds(&st, p.bit(r.Action), r)
		}
		steps = append(steps, step)
	}
	return steps
}

// Warnings describes the statements and grants that do not have the effect that their author expects.
func (p *Policy) Warnings() []string {
	all := p.Ineffective()
	for _, g := range p.Grants() {
		if g.Project == "" {
			all = append(all, g.Describe(false))
		}
	}
	return all
}

// Restrictions describes each Deny that is enforced.
func (p *Policy) Restrictions() (all []string) {
	for _, st := range p.all() {
		if !st.deny || st.problem != nil || st.elsewhere || st.actions&p.service().all == 0 {
			continue
		}
		text := fmt.Sprintf("statement %q denies %s", st.name, p.service().describe(st.actions))
		if !st.principals.everyone || st.principals.not {
			text += " to some principals"
		}
		var keys []string
		for _, c := range st.conditions {
			keys = append(keys, c.name)
		}
		if len(keys) > 0 {
			text += ", depending on " + strings.Join(keys, " and ")
		}
		if r := Delivery(p.Account, "topic:any", time.Now()); !p.IsTopic() && st.mismatch(p.bit(Send), &r) == "" {
			text += "; this can include deliveries from topics"
		}
		r := Delivery(p.Account, p.Name, time.Now())
		if r.Action = Receive; !p.IsTopic() && st.mismatch(p.bit(Receive), &r) == "" {
			text += "; this stops the queue's targets"
		}
		all = append(all, text)
	}
	return all
}

// Denial describes a denied request to a member of the owner's project.
func (p *Policy) Denial(r *Request, d Decision) string {
	return fmt.Sprintf("statement %q in the policy of %s %q denies %s to %s", d.Statement, p.Kind(), p.shortName(), p.ActionName(r.Action), cmp.Or(r.SourceARN, r.Principal()))
}
