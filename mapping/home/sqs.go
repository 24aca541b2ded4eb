package home

import (
	"time"

	"dms/mapping/dms"
	"dms/mapping/line"
)

// What SQS clients do with messages that they have received. Their handles stay good after the time of the delivery.

// UseRequest deletes messages of a group, or changes when they are offered again. Each counts by itself.
type UseRequest struct {
	Group dms.GroupID `json:"group"`
	Kind  dms.Kind    `json:"kind"`
	All   []Use       `json:"all"`
}

// Use is what becomes of one message.
type Use struct {
	Batch  []byte        `json:"batch"`
	Seq    uint64        `json:"seq"`
	Gen    uint32        `json:"gen,omitempty"`
	Delete bool          `json:"delete,omitempty"`
	Hide   time.Duration `json:"hide,omitempty"`
}

func (h *Home) use(w UseRequest, answer func(verdicts, error)) {
	if err := h.lockOpen(); err != nil {
		answer(verdicts{}, err)
		return
	}
	defer h.mu.Unlock()
	g := h.group(w.Group)
	v := g.line(w.Kind)
	now := time.Now()
	v.Tick(now.UnixMilli(), reasonExpired)
	out := verdicts{Refused: make([]refused, len(w.All))}
	for i, u := range w.All {
		out.Refused[i] = v.use(u, now)
	}
	h.changed[v.name] = v.Line
	g.startBurying(v)
	h.proveIfRefused(out)
	h.whenStored(func(err error) { answer(out, err) })
	g.serve()
}

// use deletes or hides one message. In an ordered line only who holds a message may do so. In another one a handle deletes its
// message whenever it comes: the client has done its work, also if others have got the message meanwhile. Likewise an earlier
// handle changes the visibility of the current delivery.
func (v *bufferedLine) use(u Use, now time.Time) refused {
	id, until := batchNumber(u.Batch), now.Add(u.Hide).UnixMilli()
	held := v.Fate(id, u.Seq) == line.Held
	if !held && !u.Delete && !v.Ordered() {
		id, held = v.BatchOf(u.Seq)
	}
	switch {
	case u.Gen != v.Gen():
		return movedSince
	case u.Delete && held:
		v.Settle(id, u.Seq)
	case u.Delete && v.Done(u.Seq):
	case u.Delete && v.Ordered():
		return expiredBefore
	case u.Delete:
		v.Finish(line.Runs{{u.Seq, u.Seq}})
	case v.Done(u.Seq):
		return usedBefore
	case held && until > v.Given(id, u.Seq)+dms.MaxHold.Milliseconds():
		return heldTooLong
	case held && u.Hide == 0:
		v.Fail(id, u.Seq, until, reasonReturned)
	case held:
		v.Extend(id, u.Seq, until)
	case v.Ordered() || !v.Waits(u.Seq):
		return expiredBefore
	default:
		v.Hide(u.Seq, until)
	}
	return notRefused
}

const reasonReturned = "the consumer has given it back"
