package coordinator

import (
	"slices"
	"time"

	"dms/mapping/domain"
	"dms/mapping/groupstate"
	"dms/mapping/quota"
	"dms/mapping/store"
	"dms/tenancy/base/panics"
	"dms/tenancy/base/tick"
	"dms/tenancy/storage/jsclient"
)

// One journal write covers deadLetterConcurrency concurrent dead letters. A FIFO key stores up to deadLettersInOrder, one by one.
const deadLetterConcurrency, deadLettersInOrder = 256, 16

// deadLetterBytes limits the messages that a project reads at once to dead-letter them. Each counts as at least minDeadLetterCost.
const (
	deadLetterBytes   = 16 << 20
	minDeadLetterCost = 32 << 10
)

// quotaRetryPause is the retry interval while the project has no room for dead letters.
const quotaRetryPause = 2 * time.Second

// startDeadLettering dead-letters the group state's exhausted messages in the background. The caller holds Coordinator.mu.
func (g *servedGroup) startDeadLettering(buf *readBuffer) {
	if !buf.deadLettering && len(buf.FirstDying(1)) > 0 {
		buf.deadLettering = true
		g.coord.spawn(func() { g.deadLetterAll(buf) })
	}
}

// deadLetterAll runs until the group state has no exhausted messages. It journals the final failure, then stores the dead letter,
// and then settles the message. It holds Coordinator.mu except while it waits for storage.
func (g *servedGroup) deadLetterAll(buf *readBuffer) {
	c := g.coord
	c.mu.Lock()
	defer c.unlock()
	defer func() { buf.deadLettering = false }()
	backoff := tick.NewBackoff(jsclient.FirstPause, jsclient.LongestPause)
	endTransfer := func() {}
	defer func() { endTransfer() }()
	for maxCount := deadLetterConcurrency; ; endTransfer() {
		exhausted := buf.FirstDying(maxCount)
		if c.endedBy != nil || len(exhausted) == 0 {
			return
		}
		var allowed bool
		if endTransfer, allowed = c.manager.beginTransfer(); !allowed {
			endTransfer()
			if c.unlocked(func() { allowed = c.manager.awaitThaw(c.base) }); !allowed {
				return
			}
			continue
		}
		gen, size := buf.Gen(), int64(max(buf.cache.meanSize, minDeadLetterCost))
		written := make(chan error, 1)
		c.changed[buf.name] = buf.State
		c.whenJournaled(func(err error) { written <- err })
		stored := make([]bool, len(exhausted))
		expired := make([]bool, len(exhausted))
		round := buf.newDeadLetterRound(gen)
		storeOne := func(i int) error {
			outcome, err := round.storeWithin(exhausted[i], size)
			stored[i], expired[i] = err == nil, outcome == groupstate.Expired
			return err
		}
		var err error
		chains := g.deadLetterChains(buf, exhausted)
		c.unlocked(func() {
			defer round.end()
			round.readTogether(exhausted) // during the journal write
			if err = <-written; err != nil {
				return
			}
			var concurrent panics.Group
			for _, chain := range chains {
				concurrent.Go(func() (err error) {
					for i := 0; i < len(chain) && err == nil; i++ {
						err = storeOne(chain[i])
					}
					return err
				})
			}
			err = concurrent.Wait()
		})
		maxCount = deadLetterConcurrency
		if !slices.Contains(stored, true) {
			pause := backoff.Next()
			if quota.NoSpace(err) {
				pause, maxCount = quotaRetryPause, 1
			}
			c.unlocked(func() {
				c.store.LimitedLog.Warn(c.store.Base, "cannot dead-letter a message; it stays in its queue and is retried", store.ErrAttr(err))
				tick.Sleep(c.store.Base, pause)
			})
			continue
		}
		backoff.Reset()
		for i, d := range exhausted {
			if !stored[i] {
				continue
			}
			if buf.Gen() == gen && expired[i] {
				buf.Expired(d.Seq)
			}
			if buf.Gen() == gen { // after a seek, the message is delivered again
				buf.DeadLettered(d.Seq)
				buf.dropBody(d.Seq)
			}
			for _, f := range buf.onDeadLettered[d.Seq] {
				f()
			}
			delete(buf.onDeadLettered, d.Seq)
		}
		c.recordChange(buf)
		g.newMessages(domain.Dead)
		g.serve()
	}
}

// deadLetterChains groups the indexes of exhausted messages that must keep their order. The caller holds Coordinator.mu.
func (g *servedGroup) deadLetterChains(buf *readBuffer, exhausted []groupstate.Dying) map[uint64][]int {
	chains := make(map[uint64][]int)
	keyless := slices.ContainsFunc(exhausted, func(d groupstate.Dying) bool { return buf.KeyOf(d.Seq) == 0 }) // its key may be unread
	for i, d := range exhausted {
		var key uint64
		if g.coord.Queue.Mode == domain.Normal {
			key = d.Seq
		} else if !keyless {
			key = buf.KeyOf(d.Seq)
		}
		if len(chains[key]) < deadLettersInOrder {
			chains[key] = append(chains[key], i)
		}
	}
	return chains
}
