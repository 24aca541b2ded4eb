package definitions

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"dms/facade/apierror"
	"dms/facade/service"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/panics"
)

// Actions of an Extra: what pruning does with it.
const (
	Delete = "delete"
	Reset  = "reset"
	Keep   = "keep"
)

// Extra is an object or a field that exists, but is not in the file.
type Extra struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Field  string `json:"field,omitempty"`
	Value  string `json:"value,omitempty"`
	Action string `json:"action"`
	Reason string `json:"reason,omitempty"` // why it is kept
	Owner  string `json:"owner,omitempty"`  // if it is another file's
	// Messages is how many messages its removal can lose.
	Messages int64 `json:"messages"`
	// Drift is false for what belongs to others, and for what files leave alone.
	Drift bool `json:"drift"`

	id      string          // of the stored object, with the field
	holder  domain.GroupRef // of the messages that its removal can lose; zero if it loses none
	pushes  bool            // a group with a target, whose backlog comes and goes
	mayLose bool            // the loss of its messages is confirmed
}

// addExtra lists an object or field with an owner. Pruning keeps it if there is a reason, or if the file is not the owner.
func (p *plan) addExtra(e Extra, owner string) *Extra {
	e.Drift = e.Drift && (owner == p.owner || owner == "" && e.Field != "")
	switch {
	case owner == "":
		e.Reason = cmp.Or(e.Reason, "it has no owner")
	case owner != p.owner:
		e.Owner, e.Reason = owner, fmt.Sprintf("it belongs to %q", owner)
	}
	if e.Reason != "" {
		e.Action = Keep
	}
	p.extras = append(p.extras, &e)
	return &e
}

// planDeletions lists the objects that the file does not name. It runs last, when all links of the named objects are known.
func (p *plan) planDeletions() {
	for _, r := range p.alarms {
		if p.namedAlarms[r.ID] {
			continue
		}
		e := p.addExtra(Extra{Kind: "alarm", Name: r.Name, Action: Delete, Drift: true, id: string(r.ID)}, r.Owner)
		p.delete(e, nil, deleteGroups, policy.Action{}, func(ctx context.Context) error { return p.Alarms.DeleteAlarm(ctx, p.ID, r.ID) })
		if queue, group := p.scopeOf(r); e.Action == Keep {
			p.watch(r.Name, queue, group)
		}
	}
	names, unreadable := slices.Sorted(maps.Keys(p.queues)), ""
	for _, name := range names {
		q := p.queues[name]
		for _, g := range q.groups {
			p.planGroupDeletion(q, g)
		}
		p.planUnsubscribes(q)
		if q.unreadable || slices.ContainsFunc(q.shared, func(t service.SharedTopic) bool { return t.Unavailable }) {
			unreadable = fmt.Sprintf("the settings of %q cannot be read, and may refer to it", name)
		}
	}
	for _, name := range names { // a queue that stays keeps its chain of dead-letter queues
		if q := p.queues[name]; q.named || !p.owns(q.Owner) || p.needed[name] != "" {
			for ; q != nil && q.deadLetterQueue != "" && p.needed[q.deadLetterQueue] == ""; q = p.queues[q.deadLetterQueue] {
				p.needed[q.deadLetterQueue] = fmt.Sprintf("it is the dead-letter queue of %q", q.Name)
			}
		}
	}
	for _, name := range names {
		if q := p.queues[name]; !q.named {
			p.planQueueDeletion(q, cmp.Or(p.needed[name], unreadable))
		}
	}
}

// watch keeps the queue and the group of an alarm that stays.
func (p *plan) watch(alarm, queue, group string) {
	why := fmt.Sprintf("alarm %q watches it", alarm)
	p.needed[queue], p.needed[queue+"/"+group] = why, why
}

// planGroupDeletion lists a group unless the file names it. A group that stays keeps its queue and its destinations.
func (p *plan) planGroupDeletion(q *queueState, g *domain.Group) {
	routing, owner := p.named[g], g.Owner
	if g == q.sqsGroup {
		if owner = q.Owner; !q.dropsSQSGroup {
			return
		}
	}
	e := &Extra{
		Kind: "group", Name: strings.TrimPrefix(q.Name, domain.TopicPrefix) + "/" + g.Label(), Action: Delete, Drift: true,
		Reason: p.needed[q.Name+"/"+g.Name], id: string(g.Ref.Group), holder: g.Ref, pushes: g.Routing.Target != nil,
	}
	if t := g.Routing.Target; t.IsSubscription() {
		if e.Kind, e.Drift = "subscription", t.Subscriber == ""; t.IsHTTP() {
			e.Value = g.Name // which tells URLs of one host apart
		}
	}
	if routing == nil {
		if routing = &g.Routing; q.named || p.owns(owner) || p.owns(q.Owner) { // otherwise its queue stands for it
			e = p.addExtra(*e, owner)
			p.delete(e, q, deleteGroups, policy.Action{Queue: "SetQueueAttributes", Topic: "Unsubscribe"},
				func(ctx context.Context) error { return p.Broker.DeleteGroup(ctx, g.Ref) })
			if e.Action == Delete {
				return
			}
		}
	}
	p.needed[q.Name] = fmt.Sprintf("its %s %q stays", e.Kind, g.Label())
	var flow domain.Flow
	flow.AddRouting(*routing, p.nameOf)
	for _, to := range flow.Destinations {
		p.needed[to] = fmt.Sprintf("%s %q delivers to it", e.Kind, e.Name)
	}
}

func (p *plan) planQueueDeletion(q *queueState, needed string) {
	e := Extra{Kind: "queue", Name: q.Name, Action: Delete, Drift: true, id: string(q.Ref.Queue), holder: domain.GroupRef{QueueRef: q.Ref}}
	if q.IsTopic() {
		e.Kind, e.Name = "topic", strings.TrimPrefix(q.Name, domain.TopicPrefix)
	}
	if p.owns(q.Owner) {
		e.Reason = needed
	}
	listed := p.addExtra(e, q.Owner)
	p.delete(listed, q, deleteQueues, policy.Delete, func(ctx context.Context) error {
		groups, err := p.Broker.Routes(ctx, q.Ref)
		switch {
		case err != nil:
			return err
		case len(groups) > 1 || len(groups) == 1 && (q.sqsGroup == nil || groups[0].Ref != q.sqsGroup.Ref):
			return errcode.Errorf(errcode.BadParameters, "it has a new consumer group, and was not deleted")
		case listed.mayLose:
			return p.Broker.DeleteQueue(ctx, q.Ref)
		}
		return p.Broker.DeleteEmptyQueue(ctx, q.Ref)
	})
}

// delete plans the deletion of an object, if it is pruned. action is what the access policy of its queue must allow.
func (p *plan) delete(e *Extra, q *queueState, when phase, action policy.Action, step func(context.Context) error) {
	if !p.prune || e.Action == Keep {
		return
	}
	it := p.newItem(e.Kind, e.Name, position{})
	it.Action, it.queue, it.needs = Delete, q, []policy.Action{action}
	it.exempt(func() {
		it.do(when, p.guarded(e, func(ctx context.Context) error { return unlessGone(step(ctx)) }))
	})
}

func unlessGone(err error) error {
	if apierror.Is(err, errcode.QueueNotFound) || apierror.Is(err, errcode.GroupNotFound) || apierror.Is(err, errcode.AlarmNotFound) {
		return nil
	}
	return err
}

// guarded returns a step that counts messages once more, and fails if their loss is not confirmed.
func (p *plan) guarded(e *Extra, step func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if e.holder.Queue != "" && !e.mayLose {
			if n, err := p.Broker.CountLoss(ctx, e.holder, p.ID); unlessGone(err) != nil {
				return err
			} else if n > 0 {
				return errcode.Errorf(errcode.BadParameters, "it has got messages since the plan, and was not pruned")
			}
		}
		return step(ctx)
	}
}

// removals returns what pruning deletes and resets, in a stable order.
func (p *plan) removals() []*Extra {
	all := slices.DeleteFunc(slices.Clone(p.extras), func(e *Extra) bool { return e.Action == Keep })
	slices.SortFunc(all, func(a, b *Extra) int { return cmp.Compare(a.id, b.id) })
	return all
}

func (p *plan) countMessages(ctx context.Context) error {
	counts, ctx := panics.WithContext(ctx)
	counts.SetLimit(concurrency)
	for _, e := range p.removals() {
		if e.holder.Queue != "" {
			counts.Go(func() (err error) {
				e.Messages, err = p.Broker.CountLoss(ctx, e.holder, p.ID)
				return unlessGone(err)
			})
		}
	}
	return counts.Wait()
}

// token identifies the plan's removals by a digest, which is followed by a bit for each that may lose messages.
func (p *plan) token(mayLose func(*Extra) bool) string {
	digest, bits := sha256.New(), new(big.Int)
	for i, e := range p.removals() {
		if fmt.Fprintf(digest, "%q", e.id); mayLose(e) {
			bits.SetBit(bits, i, 1)
		}
	}
	return fmt.Sprintf("%x-%s", digest.Sum(nil)[:12], bits.Text(big.MaxBase))
}

var errPlanChanged = errcode.Errorf(errcode.BadParameters, "what pruning would remove has changed since the plan: review a new plan")

// confirm checks that the caller has seen these removals, and has confirmed each loss of messages.
func (p *plan) confirm(token string, deleteMessages bool) error {
	digest, text, _ := strings.Cut(token, "-")
	bits, ok := new(big.Int).SetString(text, big.MaxBase)
	if !ok || bits.Sign() < 0 || p.token(func(*Extra) bool { return false }) != digest+"-0" {
		return errPlanChanged
	}
	for i, e := range p.removals() {
		if e.mayLose = deleteMessages && bits.Bit(i) == 1; e.Messages > 0 && !e.mayLose {
			return errcode.Errorf(errcode.BadParameters, "%s %q has messages whose deletion was not confirmed: review a new plan", e.Kind, e.Name)
		}
	}
	return nil
}

// continuation returns the token of a later plan, which must remove nothing that this one does not.
func (p *plan) continuation(next *plan) (string, error) {
	mayLose := make(map[string]bool)
	for _, e := range p.removals() {
		mayLose[e.id] = e.mayLose
	}
	for _, e := range next.removals() {
		if _, confirmed := mayLose[e.id]; !confirmed {
			return "", &StepError{fmt.Sprintf("%s %q", e.Kind, e.Name), errPlanChanged}
		}
	}
	return next.token(func(e *Extra) bool { return mayLose[e.id] }), nil
}
