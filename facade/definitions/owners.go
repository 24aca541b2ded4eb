package definitions

import (
	"cmp"
	"context"
	"reflect"
	"regexp"

	"dms/mapping/domain"
)

// NoOwner is the value of Options.Adopt for objects without an owner.
const NoOwner = "none"

var ownerName = regexp.MustCompile(`^[\w.-]{1,64}$`)

// checkOwner rejects a file that cannot adopt or prune as requested.
func (p *plan) checkOwner(f File) {
	switch {
	case f.Owner != "" && (!ownerName.MatchString(f.Owner) || f.Owner == NoOwner):
		p.add(0, "owner must have 1 to 64 letters, digits, dots, hyphens or underscores, and must not be %q", NoOwner)
	case f.Owner == "" && (p.prune || p.adopt != ""):
		p.add(0, `pruning and adopting need an owner: add "owner: NAME" to the file, with a name that no other file has`)
	case p.prune && len(f.Queues)+len(f.Topics)+len(f.Alarms) == 0:
		p.add(0, "the file has no queues, topics or alarms, and an empty file prunes nothing")
	}
}

// owns reports whether the file may prune an object with this owner.
func (p *plan) owns(owner string) bool { return owner != "" && owner == p.owner }

// claim handles an existing object that the file names, and reports whether the file adopts it.
func (it *item) claim(what string, owner *string) bool {
	switch p := it.plan; {
	case p.owner == "" || *owner == p.owner:
	case p.adopt == cmp.Or(*owner, NoOwner):
		it.note("adopt %s", what)
		*owner = p.owner
		return true
	case *owner == "":
		it.warn("%s has no owner, so it is never pruned: adopt it with --adopt", what)
	default:
		it.reject("%s belongs to %q: take it over with --adopt=%[2]s; to add groups or subscriptions to another file's queue or topic, set external: true", what, *owner)
	}
	return false
}

func (it *item) setOwner(ref domain.GroupRef, owner string) {
	it.do(putQueues, func(ctx context.Context) error { return it.plan.Broker.SetOwner(ctx, ref, owner) })
}

// claimQueue is claim for a queue or topic, which need not exist. settings omits the fields that an external one may have.
func (it *item) claimQueue(external bool, settings any) {
	switch q := it.queue; {
	case external && q == nil:
		it.reject("it is external, but does not exist")
	case external && !reflect.ValueOf(settings).IsZero():
		it.reject("it is external, so it can have only groups and subscriptions")
	case external && it.plan.owns(q.Owner):
		it.note("give up the ownership")
		q.Owner = ""
		it.setOwner(domain.GroupRef{QueueRef: q.Ref}, "")
	case !external && q != nil && it.claim("the "+it.Kind, &q.Owner):
		it.setOwner(domain.GroupRef{QueueRef: q.Ref}, q.Owner)
	}
}

// claimGroup marks a group or subscription as named by the file, and returns it if it exists already.
func (it *item) claimGroup(what, name string) *domain.Group {
	q := it.queue
	g := q.group(name)
	if g == nil {
		return nil
	}
	switch it.plan.named[g] = new(plannedRouting(g, it.routes)); {
	case g.Ref.Group == "":
		return nil
	case g == q.sqsGroup:
		if g.Owner = q.Owner; it.plan.owner != "" && q.Owner != "" && q.Owner != it.plan.owner {
			it.reject("%s belongs to %q, with its queue", what, q.Owner)
		}
	case it.claim(what, &g.Owner):
		it.setOwner(g.Ref, g.Owner)
	}
	return g
}
