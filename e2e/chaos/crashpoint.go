package chaos

import (
	"context"
	"errors"
	"time"

	"dms/e2e/overlay"
	"dms/e2e/overlay/planted"
)

// Points of a request at which a crashing build kills itself.
var (
	sendPoints    = []string{"send-before", "send-between", "send-after"}
	consumePoints = []string{"receive", "ack", "dead"}
)

// crashes are the places of the points in the source. Dead letters are too rare to wait for bad luck.
func crashes() []overlay.Change {
	at := func(point, file, place string) overlay.Change {
		return overlay.Before(file, place, "if planted."+point+" { planted.Crash() }")
	}
	return []overlay.Change{
		at(`Unlucky("send-before")`, "mapping/store/storeeach.go", "	for _, o := range out {\n		o.last = p.put(o)\n"),
		at(`Unlucky("send-between")`, "mapping/store/storeeach.go", "		o.last = p.put(o)\n"),
		at(`Unlucky("send-between")`, "tenancy/storage/jsclient/client.go", "			if !yield(m) {\n"),
		at(`Unlucky("send-after")`, "mapping/send.go", "	sent := make([]domain.Sent, len(results))\n	for i, r := range results {\n"),
		at(`Unlucky("receive")`, "mapping/consume.go", "	cancelConfirmation := s.coordinators.ConfirmDeliveryLater("),
		at(`Unlucky("ack")`, "mapping/ack.go", "	if each {\n		return 0, nil\n"),
		at(`Now("dead")`, "mapping/coordinator/deadletters.go", "		backoff.Reset()\n		for i, d := range exhausted {\n"),
	}
}

// crashWithin is how long a node is given to come to its point.
const crashWithin = 20 * time.Second

// crashAt runs the leader of a queue until it kills itself at a point of a request.
func crashAt(points []string) func(context.Context, *field) error {
	return func(ctx context.Context, f *field) error {
		n, point := f.leader(), points[f.rng.IntN(len(points))]
		if err := n.stop(ctx); err != nil {
			f.complain("stop of %s: %.600v", n.name, err)
		}
		if err := n.startAs(crashing, planted.Variable+"="+point); err != nil {
			return err
		}
		began := time.Now()
		if point == "dead" { // only a coordinator reaches it, and that stays on its node while the node is up
			for _, other := range f.others(n) {
				if err := other.stop(ctx); err != nil {
					f.complain("stop of %s: %.600v", other.name, err)
				}
				if err := errors.Join(other.start(), other.awaitReady(ctx)); err != nil {
					return err
				}
			}
		}
		timer := time.NewTimer(crashWithin)
		defer timer.Stop()
		select {
		case <-n.process().Exited():
			n.crashed(time.Now())
			f.note("%s ended at %s after %.1fs", n.name, point, time.Since(began).Seconds())
		case <-timer.C:
			f.note("%s did not come to %s", n.name, point)
			if err := n.kill(); err != nil {
				return err
			}
		}
		n.down() // it has ended
		f.hold(ctx, downLeast, downMost)
		return f.served(ctx, n)
	}
}
