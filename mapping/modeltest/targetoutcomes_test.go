package modeltest

import (
	"context"
	"slices"
	"time"

	"dms/deploy/engine"
	"dms/mapping/domain"
)

// The conservation law in the target model, and the operations that give messages an outcome other than delivery.

// rawSubscription passes every message on unchanged.
type rawSubscription struct{}

func (rawSubscription) Evaluate(context.Context, []byte, bool) (domain.Verdict, error) {
	return domain.Verdict{Matches: true}, nil
}

func (rawSubscription) Render(m domain.Published, _ domain.Mode) (domain.Message, error) {
	return domain.Message{Payload: m.Payload}, nil
}

func compileRaw(domain.GroupRef, domain.Mode, map[string]string) (domain.Subscription, error) {
	return rawSubscription{}, nil
}

// orphan is a subscription whose queue does not exist, so all its messages have one outcome.
type orphan struct {
	group   domain.GroupRef
	outcome domain.Outcome
	ledger  ledger
}

func (f *fanOut) addOrphans() {
	for _, hasDeadLetterQueue := range []bool{false, true} {
		o := &orphan{outcome: domain.OutcomeDeadLettered}
		t := &domain.GroupTarget{Queue: domain.Destination{Name: "missing", ByName: true}, SNS: map[string]string{"Protocol": "sqs"}}
		if hasDeadLetterQueue {
			t.DeadLetter.ID = f.create(domain.NewQueue{Name: f.unique("letters")}).Queue
		}
		o.group, f.orphans = f.addGroup(f.topic, domain.Routing{Target: t}), append(f.orphans, o)
	}
}

// checkAccounts compares the accounts of the orphans, and of targets that have caught up or are paused.
func (f *fanOut) checkAccounts(targets ...*modelTarget) {
	c, want := f.client(viaREST), make(map[domain.GroupID]*ledger)
	for _, t := range targets {
		want[t.group.Group] = &t.ledger
	}
	for _, o := range f.orphans {
		want[o.group.Group] = &o.ledger
	}
	f.eventually(conservation, func() string { return c.compareOutcomes(f.topic.Queue, want) })
}

func (t *modelTarget) lose(o domain.Outcome) {
	t.ledger.settle(len(t.owed), false, o)
	t.owed = nil
}

// removeBacklog purges the backlog of a paused target, lets it expire, or seeks past it.
func (f *fanOut) removeBacklog(t *modelTarget, how int) {
	f.reconfigure(t, true)
	f.publish(3)
	for _, t := range f.targets {
		f.catchUp(t)
	}
	f.operation("remove the backlog of %s in way %d", t.group.Group, how)
	var err error
	losers, outcome := []*modelTarget{t}, domain.OutcomeSkipped
	switch how {
	case 0:
		_, err = f.broker().Purge(f.base.ctx, f.topic, domain.Purge{Source: domain.InBacklog, Group: t.group.Group})
	case 1:
		_, err = f.broker().MoveGroup(f.base.ctx, t.group, domain.Position{To: domain.AtEnd}, false)
		t.ledger, t.owed = ledger{}, nil
	case 2:
		losers = f.targets
		_, err = f.broker().Purge(f.base.ctx, f.topic, domain.Purge{Source: domain.InQueue})
	default:
		losers, outcome = f.targets, domain.OutcomeExpired
		f.expireTopic()
	}
	f.must(err)
	for _, t := range losers {
		t.lose(outcome)
	}
	f.checkAccounts(f.targets...)
	f.reconfigure(t, f.oneIn(2))
}

// removals is the number of cases in removeBacklog.
const removals = 4

func (f *fanOut) expireTopic() {
	retain := func(d time.Duration) {
		f.must(f.broker().ChangeSQS(f.base.ctx, f.topic, func(have map[string]string) (domain.SQSChange, error) {
			return domain.SQSChange{Attributes: have, Retention: &d}, nil
		}))
	}
	retain(time.Second)
	f.eventually(bounded, func() string {
		q, err := f.broker().Queue(f.base.ctx, f.topic)
		f.must(err)
		stored := slices.ContainsFunc(f.replicas(&apiQueue{ref: f.topic}), func(r engine.Replica) bool { return r.Messages > 0 })
		return mismatch("presence of expired messages", stored || q.Messages > 0, false)
	})
	if f.oneIn(2) {
		_, err := f.broker().Hibernate(f.base.ctx, f.topic, 0)
		f.must(err)
	}
	retain(24 * time.Hour)
}
