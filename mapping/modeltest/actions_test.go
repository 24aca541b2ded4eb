package modeltest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"

	"pgregory.net/rapid"
)

func payloadOf(m *refMessage) []byte {
	b, err := json.Marshal(struct {
		Body string   `json:"body"`
		Tags []string `json:"tags,omitempty"`
		Key  string   `json:"group_key,omitempty"`
	}{m.body, m.labels, m.key})
	if err != nil {
		panic("modeltest: a message of our own cannot be encoded: " + err.Error())
	}
	return b
}

func bodiesOf(ds []domain.Delivery) []string {
	bodies := make([]string, len(ds))
	for i, d := range ds {
		var m struct{ Body string }
		if err := json.Unmarshal(d.Payload, &m); err != nil {
			m.Body = "undecodable: " + string(d.Payload)
		}
		bodies[i] = m.Body
	}
	return bodies
}

// drawLabels is a set of up to n of four labels, sorted.
func drawLabels(t *rapid.T, n int) []string {
	if rapid.Bool().Draw(t, "bare") {
		return nil
	}
	tags := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"a", "b", "c", "d"}), 1, n, rapid.ID[string]).Draw(t, "labels")
	slices.Sort(tags)
	return tags
}

func (w *world) send(t *rapid.T) {
	q := w.queue(t)
	key := ""
	if w.shaky || rapid.IntRange(0, 3).Draw(t, "keyed") == 0 {
		w.serial++
		key = fmt.Sprintf("key %d", w.serial)
	}
	w.put(t, q, key, w.compose(t, rapid.IntRange(1, domain.MaxBatch).Draw(t, "n")))
}

func (w *world) compose(t *rapid.T, n int) []*refMessage {
	delays, keyed := rapid.IntRange(0, 7).Draw(t, "delays") == 0, rapid.IntRange(0, 2).Draw(t, "keys") == 0
	ms := make([]*refMessage, n)
	for i := range ms {
		w.serial++
		ms[i] = &refMessage{body: fmt.Sprintf("m%d", w.serial), labels: drawLabels(t, domain.MaxMessageTags)}
		if keyed {
			ms[i].key = rapid.SampledFrom([]string{"", "here", "there"}).Draw(t, "group_key")
		}
		if delays && rapid.Bool().Draw(t, "later") {
			ms[i].delay = time.Duration(rapid.IntRange(1, 20).Draw(t, "delay")) * 100 * time.Millisecond
		}
	}
	return ms
}

// resend repeats a send under its key, perhaps with more messages than before, which makes
// it another request.
func (w *world) resend(t *rapid.T) {
	q := w.queue(t)
	var keys []string
	for key, ms := range q.keys {
		if len(ms) > 0 && time.Since(ms[0].from) < 90*time.Second { // known for two minutes
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		t.SkipNow()
	}
	slices.Sort(keys)
	key := rapid.SampledFrom(keys).Draw(t, "key")
	ms := slices.Clone(q.keys[key])
	if len(ms) < domain.MaxBatch && rapid.Bool().Draw(t, "more") {
		ms = append(ms, w.compose(t, 1)...)
	}
	w.put(t, q, key, ms)
}

func (w *world) put(t *rapid.T, q *refQueue, key string, ms []*refMessage) {
	b, i := w.node(t)
	req := domain.Send{Key: key}
	var words []string
	for _, m := range ms {
		req.Messages = append(req.Messages, domain.Message{Payload: payloadOf(m), MessageTags: m.labels, Delay: m.delay, GroupKey: m.key})
		words = append(words, fmt.Sprint(m.body, m.labels, m.delay, m.key))
	}
	from := time.Now()
	sent, err := b.Send(w.ctx, q.Ref, req)
	w.note("node %d: send to %s %q: %s -> %v", i, q.Name, key, strings.Join(words, " "), err)
	if known := q.keys[key]; known != nil && len(known) != len(ms) {
		if got := w.codeOf(err); got != errcode.KeyReused {
			w.deviate("send another request under a key: %q, want %q", got, errcode.KeyReused)
		}
		return
	}
	if w.codeOf(err) != "" {
		w.deviate("send: %v", err)
		return
	}
	var ids []domain.MessageID
	for j, s := range sent {
		if w.codeOf(s.Err) != "" {
			w.deviate("send message %d: %v", j, s.Err)
			return
		}
		ids = append(ids, s.ID)
	}
	if err := q.sent(w.ref, key, ms, ids, from, time.Now()); err != nil {
		w.deviate("%v", err)
	}
}

func (w *world) consume(t *rapid.T) {
	g := w.group(t)
	tags, match := g.labels, g.match
	if !g.used && rapid.IntRange(0, 2).Draw(t, "filter") == 0 || rapid.IntRange(0, 19).Draw(t, "others") == 0 {
		tags, match = drawLabels(t, 2), rapid.SampledFrom([]domain.Match{domain.AnyTag, domain.AllTags}).Draw(t, "match")
	}
	w.take(t, g, domain.Live, tags, match, false)
}

func (w *world) consumeDead(t *rapid.T) {
	var gs []*refGroup
	for _, g := range w.groups() {
		if len(g.states) > 0 {
			gs = append(gs, g)
		}
	}
	if len(gs) == 0 {
		t.SkipNow()
	}
	w.take(t, pick(t, "group", gs), domain.Dead, nil, 0, false)
}

// giveBack consumes and returns the batch, as is done for a client that has gone.
func (w *world) giveBack(t *rapid.T) {
	g := w.group(t)
	w.take(t, g, domain.Live, g.labels, g.match, true)
}

func (w *world) take(t *rapid.T, g *refGroup, kind domain.Kind, tags []string, match domain.Match, back bool) {
	b, i := w.node(t)
	req := domain.Receive{
		Kind: kind, Max: rapid.IntRange(1, domain.MaxBatch).Draw(t, "max"), MessageTags: tags, Match: match,
		AckWait: rapid.SampledFrom([]time.Duration{1500 * time.Millisecond, 2 * time.Second, 30 * time.Second, 30 * time.Second, 2 * time.Minute}).Draw(t, "ack_wait"),
	}
	patient := rapid.IntRange(0, 4).Draw(t, "patient") > 0
	if kind == domain.Live && g.lock(tags, match) {
		_, err := b.Receive(w.ctx, g.Ref, req)
		w.note("node %d: consume %s with other labels %v %v -> %v", i, g, tags, match, err)
		if got := w.codeOf(err); got != errcode.ConsumeFailed {
			w.deviate("consume with other labels: %q, want %q", got, errcode.ConsumeFailed)
		}
		return
	}
	w.receive(g, i, req, patient, back)
}

// receive consumes; a patient call asks again for what must come, until it does.
func (w *world) receive(g *refGroup, i int, req domain.Receive, patient, back bool) []*delivery {
	started := time.Now()
	must := patient && g.pending(req.Kind, started)
	req.Wait = 60 * time.Millisecond
	if must {
		req.Wait = onePoll
	}
	var batch domain.Batch
	var bodies []string
	var from, until time.Time
	for {
		var err error
		ready := g.ready(req.Kind, time.Now())
		from = time.Now()
		batch, err = w.nodes[i].Receive(w.ctx, g.Ref, req)
		until = time.Now()
		bodies = bodiesOf(batch.Deliveries)
		w.note("node %d: consume %s kind %d max %d wait %v ack_wait %v, took %v -> %v %v", i, g, req.Kind, req.Max, req.Wait, req.AckWait, until.Sub(from).Round(time.Millisecond), bodies, err)
		if w.codeOf(err) != "" {
			w.deviate("consume: %v", err)
			return nil
		}
		// The first consume of a group makes its consumer, which takes its time.
		if must && !w.untimed && g.served && until.Sub(from) >= req.Wait && slices.ContainsFunc(bodies, func(b string) bool { return ready[b] }) {
			w.deviate("consume %s: what was there from the start was held back for %v", g, req.Wait)
			return nil
		}
		g.served = g.served || req.Kind == domain.Live
		if !must || len(bodies) > 0 {
			break
		}
		if time.Since(started) > w.long {
			w.deviate("consume %s kind %d: nothing came within %v", g, req.Kind, w.long)
			return nil
		}
	}
	ds, err := g.delivered(req, batch.Deliveries, bodies, from, until)
	if err != nil {
		w.deviate("%v", err)
		return nil
	}
	if back && len(ds) > 0 {
		w.note("         given back")
		batch.Return()
		for _, d := range ds {
			if g.q.Mode == domain.FIFO {
				d.line().end(g)
			}
			g.at(d.m).phase = free
		}
		return nil
	}
	for _, d := range ds {
		d.node = i
	}
	w.handed = append(w.handed, ds...)
	return ds
}

// batches are the handles of the group that were handed out in one call, newest first.
func (w *world) batches(g *refGroup, limit int) (bs [][]*delivery) {
	for i := len(w.handed) - 1; i >= 0 && len(bs) < limit; {
		j := i
		for j > 0 && w.handed[j-1].batch == w.handed[i].batch {
			j--
		}
		if w.handed[i].g == g {
			bs = append(bs, w.handed[j:i+1])
		}
		i = j - 1
	}
	return bs
}

// ack settles a batch as clients do: from the front, up to a failure, mostly once.
func (w *world) ack(t *rapid.T) {
	var open []*delivery // one of each batch with something outstanding
	for _, d := range w.handed {
		if !d.settled && !d.failed && d.g.present() && time.Now().Before(d.hi) && (len(open) == 0 || open[len(open)-1].batch != d.batch) {
			open = append(open, d)
		}
	}
	if len(open) == 0 {
		t.SkipNow()
	}
	one := pick(t, "batch", open)
	var items []item
	for _, d := range w.handed {
		if d.batch == one.batch && !d.settled && !d.failed {
			items = append(items, item{d: d, handle: d.handle, success: true})
		}
	}
	items = items[:rapid.IntRange(1, len(items)).Draw(t, "up to")]
	if rapid.Bool().Draw(t, "fails") {
		failed := &items[rapid.IntRange(0, len(items)-1).Draw(t, "failure")]
		failed.success, failed.released = false, rapid.IntRange(0, 2).Draw(t, "released") == 0
	}
	w.settle(t, one.g, one.kind, items)
}

// ackOdd acknowledges what no client should: any handles in any order.
func (w *world) ackOdd(t *rapid.T) {
	g := w.group(t)
	kind := rapid.SampledFrom([]domain.Kind{domain.Live, domain.Live, domain.Live, domain.Dead}).Draw(t, "kind")
	var from []*delivery
	for _, b := range w.batches(g, 3) {
		from = append(from, b...)
	}
	if len(w.handed) > 0 && rapid.IntRange(0, 3).Draw(t, "foreign") == 0 {
		from = append(from, pick(t, "other", w.handed))
	}
	if newest := w.batches(g, 1); len(newest) > 0 && rapid.IntRange(0, 3).Draw(t, "gaps") == 0 {
		// In order, but not all of them.
		var items []item
		for _, d := range newest[0] {
			if rapid.IntRange(0, 2).Draw(t, "left out") > 0 {
				items = append(items, item{d: d, handle: d.handle, success: true})
			}
		}
		w.settle(t, g, newest[0][0].kind, items)
		return
	}
	var items []item
	if len(from) > 0 {
		for range rapid.IntRange(0, 4).Draw(t, "handles") {
			d := pick(t, "handle", from)
			items = append(items, item{d: d, handle: d.handle})
		}
	}
	if rapid.IntRange(0, 5).Draw(t, "forge") == 0 {
		forged := "x"
		if len(from) > 0 {
			h := []byte(from[0].handle)
			h[rapid.IntRange(0, len(h)-1).Draw(t, "byte")] ^= 1
			forged = string(h)
		}
		items = append(items, item{handle: domain.Handle(forged)})
	}
	for i := range items {
		items[i].success = rapid.IntRange(0, 3).Draw(t, "success") > 0
		items[i].released = !items[i].success && rapid.IntRange(0, 2).Draw(t, "released") == 0
	}
	w.settle(t, g, kind, items)
}

// extend gives what is outstanding of a batch another time.
func (w *world) extend(t *rapid.T) {
	var open []*delivery // one of each batch whose time does not end soon
	for _, d := range w.handed {
		if !d.settled && !d.failed && d.g.present() && time.Until(d.lo) > time.Second && (len(open) == 0 || open[len(open)-1].batch != d.batch) {
			open = append(open, d)
		}
	}
	if w.shaky || len(open) == 0 {
		t.SkipNow()
	}
	one := pick(t, "batch", open)
	wait := rapid.SampledFrom([]time.Duration{50 * time.Millisecond, 5 * time.Second, 30 * time.Second}).Draw(t, "ack_wait")
	var ds []*delivery
	var wanted []domain.Extend
	for _, d := range w.handed {
		if d.batch == one.batch && !d.settled && !d.failed {
			ds, wanted = append(ds, d), append(wanted, domain.Extend{Handle: d.handle, AckWait: wait})
		}
	}
	b, i := w.node(t)
	from := time.Now()
	handles, err := b.Extend(w.ctx, one.g.Ref, one.kind, wanted)
	until := time.Now()
	w.note("node %d: extend %d of %s#%d by %v -> %v", i, len(ds), one.g, one.batch, wait, err)
	if w.codeOf(err) != "" {
		w.open = w.open || until.After(one.lo) // the lease may have ended meanwhile
		w.deviate("extend: %v", err)
		return
	}
	for j, d := range ds {
		d.handle = handles[j]
		if w.ref.wrong != "forgets extensions" {
			d.lo, d.hi = from.Add(wait-spareTime), until.Add(wait)
		}
	}
}

func (w *world) settle(t *rapid.T, g *refGroup, kind domain.Kind, items []item) {
	_, i := w.node(t)
	if rapid.IntRange(0, 2).Draw(t, "each") == 0 {
		w.acknowledgeEach(g, i, kind, items)
		return
	}
	w.acknowledge(g, i, kind, items)
}

// acksOf are the entries of a request, and how they are told.
func acksOf(items []item) (acks []domain.Ack, told string) {
	acks = make([]domain.Ack, len(items))
	words := make([]string, len(items))
	for j, it := range items {
		acks[j] = domain.Ack{Handle: it.handle, Success: it.success, Released: it.released}
		words[j] = "forged"
		if it.d != nil {
			words[j] = fmt.Sprintf("%s#%d.%d", it.d.m.body, it.d.batch, it.d.place)
		}
		switch {
		case it.released:
			words[j] += " release"
		case !it.success:
			words[j] += " fail"
		}
	}
	return acks, strings.Join(words, ", ")
}

func (w *world) acknowledgeEach(g *refGroup, i int, kind domain.Kind, items []item) {
	if len(items) == 0 {
		return
	}
	acks, told := acksOf(items)
	from := time.Now()
	rejected, err := w.nodes[i].AcknowledgeEach(w.ctx, g.Ref, kind, acks)
	w.note("node %d: ack each %s kind %d [%s] took %v -> %v %v", i, g, kind, told, time.Since(from).Round(time.Millisecond), rejected, err)
	if w.codeOf(err) != "" {
		w.deviate("acknowledge each: %v", err)
		return
	}
	codes := make([]errcode.Code, len(rejected))
	for j, err := range rejected {
		codes[j] = w.codeOf(err)
	}
	if err := g.acknowledgedEach(kind, items, from, time.Now(), codes); err != nil {
		w.deviate("%v", err)
	}
}

func (w *world) acknowledge(g *refGroup, i int, kind domain.Kind, items []item) {
	acks, told := acksOf(items)
	from := time.Now()
	n, err := w.nodes[i].Acknowledge(w.ctx, g.Ref, kind, acks)
	w.note("node %d: ack %s kind %d [%s] took %v -> %d %v", i, g, kind, told, time.Since(from).Round(time.Millisecond), n, err)
	if err := g.acknowledged(kind, items, from, time.Now(), n, w.codeOf(err)); err != nil {
		w.deviate("%v", err)
	}
}

func (g *refGroup) present() bool {
	return slices.Contains(g.r.queues, g.q) && slices.Contains(g.q.groups, g)
}

// look compares what is listed. Figures follow the streams a moment later, so they are asked
// for until they agree.
func (w *world) look(t *rapid.T) {
	_, i := w.node(t)
	w.compare(i, w.queue(t))
}

func (w *world) compare(i int, q *refQueue) {
	ctx, cancel := context.WithTimeout(w.ctx, w.long)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		problem := w.differs(i, q)
		if problem == "" {
			w.note("node %d: counters of %s agree", i, q.Name)
			return
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			w.deviate("%s", problem)
			return
		}
	}
}

func (w *world) differs(i int, q *refQueue) string {
	from := time.Now()
	_, groups, err := w.nodes[i].Groups(w.ctx, q.Ref, domain.GroupView{Counters: true, DeadLetters: true})
	if w.codeOf(err) != "" || len(groups) != len(q.groups) {
		return fmt.Sprintf("groups of %s: %d, want %d: %v", q.Name, len(groups), len(q.groups), err)
	}
	for j, g := range q.groups {
		least, limit := g.bounds(from)
		_, mostNow := g.bounds(time.Now())
		least.Available = min(least.Available, mostNow.Available)
		if c := groups[j].Counters; groups[j].Ref != g.Ref || !within(c, least, widest(limit, mostNow)) {
			return fmt.Sprintf("counters of %s:\n got %+v\nfrom %+v\n to  %+v", g, c, least, mostNow)
		}
	}
	return ""
}

func widest(a, b domain.Counters) domain.Counters {
	return domain.Counters{
		Produced: max(a.Produced, b.Produced), Consumed: max(a.Consumed, b.Consumed), Available: max(a.Available, b.Available),
		DeadProduced: max(a.DeadProduced, b.DeadProduced), DeadAvailable: max(a.DeadAvailable, b.DeadAvailable),
		OutstandingNow: max(a.OutstandingNow, b.OutstandingNow),
	}
}
