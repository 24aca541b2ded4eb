package rest

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/panics"
)

const (
	// maxHolders limits the groups of one report whose consumer is looked up, because each lookup asks every node.
	maxHolders = 32
	// holderTimeout keeps a node that does not respond from delaying the report.
	holderTimeout = time.Second
)

// holderCache keeps the results of lookups for one sampling interval. A group whose lookup found nothing has nil.
type holderCache struct {
	at      time.Time
	byGroup map[domain.GroupID]*api.Consumer
}

// addHolders names the consumers that hold the messages of stuck groups.
func (a *Adapter) addHolders(ctx context.Context, project tenancy.ProjectID, groups []api.GroupStats, cache *holderCache) {
	if cache.byGroup == nil || a.Now().Sub(cache.at) >= a.SampleEvery {
		*cache = holderCache{a.Now(), make(map[domain.GroupID]*api.Consumer)}
	}
	var stuck []*api.GroupStats
	for i, g := range groups {
		if !g.HeldSince.IsZero() && !g.SharedTopic && len(stuck) < maxHolders {
			stuck = append(stuck, &groups[i])
		}
	}
	ctx, cancel := context.WithTimeout(ctx, holderTimeout)
	defer cancel()
	var lookups panics.Group
	for _, g := range stuck {
		var cached bool
		if g.Holder, cached = cache.byGroup[g.ID]; !cached {
			ref := domain.GroupRef{QueueRef: domain.QueueRef{Project: project, Queue: g.Queue}, Group: g.ID}
			lookups.Go(func() error {
				found, err := a.Broker.Consumers(ctx, ref)
				g.Holder = holderSince(g.HeldSince, found.Consumers)
				return err
			})
		}
	}
	if err := lookups.Wait(); err != nil {
		a.Log.DebugContext(ctx, "failed to list the consumers of a stuck group; its health names none", "err", err)
	}
	for _, g := range stuck {
		cache.byGroup[g.ID] = g.Holder
	}
}

// deliveryLag covers the time between a coordinator's delivery and the response of the consumer's node, and their clocks' difference.
const deliveryLag = 5 * time.Second

// holderSince returns the consumer whose oldest delivery in flight is nearest to a time, or nil. It never blames one that received later.
func holderSince(since time.Time, all []domain.Consumer) *api.Consumer {
	holders := slices.DeleteFunc(all, func(c domain.Consumer) bool { return c.InFlight == 0 || c.Since.Sub(since) > deliveryLag })
	if len(holders) == 0 {
		return nil
	}
	nearest := slices.MinFunc(holders, func(x, y domain.Consumer) int { return cmp.Compare(x.Since.Sub(since).Abs(), y.Since.Sub(since).Abs()) })
	return new(newConsumerItem(nearest))
}

func newConsumerItem(c domain.Consumer) api.Consumer {
	return api.Consumer{
		Actor: c.Actor, Address: c.Address, UserAgent: c.UserAgent, Waiting: c.Waiting, LastPoll: timestamp(c.Polled), LastAck: timestamp(c.Acked),
		InFlight: c.InFlight, LeasedSince: timestamp(c.Since), LeasedUntil: timestamp(c.Until),
	}
}

// seesAddresses reports whether the caller may see the addresses and programs of a queue's consumers.
func seesAddresses(c *middleware.Call, queue domain.QueueID) bool {
	return c.May(tenancy.Manage, queue) || c.Caller().Operates()
}

func redactConsumer(c api.Consumer) api.Consumer {
	c.Address, c.UserAgent = "", ""
	return c
}

// withoutAddress redacts the holder of a group that has one.
func withoutAddress(g api.GroupStats) api.GroupStats {
	g.Holder = new(redactConsumer(*g.Holder))
	return g
}
