package rest

import (
	"cmp"
	"net/http"

	"dms/facade/api"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) createGroups(c *middleware.Call, req api.NewGroups) error {
	wanted, err := parseNewGroups(c, req, c.Project.Limits.GroupsPerQueue)
	if err != nil {
		return err
	}
	if err := a.checkNewRouting(c, wanted); err != nil {
		return err
	}
	created, err := a.Broker.CreateGroupsAt(c.Context(), c.Queue, wanted)
	if err != nil {
		return err
	}
	for _, g := range created {
		c.RecordObject(c.Queue.Queue, g.Ref.Group)
	}
	return c.JSON(http.StatusCreated, api.CreatedGroups{Groups: convert(created, groupRef)})
}

func groupRef(g domain.Group) api.Ref { return api.Ref{ID: string(g.Ref.Group), Name: g.Name} }

// parseNewGroups parses the groups of a create request. At most maximum of them may be without a target.
func parseNewGroups(c *middleware.Call, req api.NewGroups, maximum int) ([]domain.NewGroup, error) {
	if len(req.Groups) == 0 {
		return nil, invalidf("groups must name at least one consumer group")
	}
	seen, consumed := make(map[string]bool), 0
	return decode.Each("groups", req.Groups, func(in api.NewGroup) (domain.NewGroup, error) {
		position, badPosition := optional(in.Position, parsePosition)
		routing, err := parseNewRouting(c, in.GroupChange)
		g := domain.NewGroup{Name: in.Name, Position: position, Routing: routing}
		if in.Target == nil {
			consumed++
		}
		switch err := cmp.Or(badPosition, err, domain.ValidateGroupName(g.Name)); {
		case err != nil:
			return g, err
		case seen[g.Name]:
			return g, errcode.Errorf(errcode.GroupExists, "consumer group %s is given twice", g.Name)
		case consumed > maximum:
			return g, errcode.Errorf(errcode.TooManyGroups, "a queue can have at most %d consumer groups; an operator can raise the limit with \"dms project update --groups-per-queue\"", maximum)
		}
		seen[g.Name] = true
		return g, nil
	})
}

func (a *Adapter) listGroups(c *middleware.Call) error {
	outcomes := c.Query.Flag("include_outcomes", false)
	dead, counters := c.Query.Flag("include_deadletter", false), c.Query.Flag("include_messages_num", true)
	if c.Query.Err != nil {
		return c.Query.Err
	}
	queue, groups, err := a.Broker.Groups(c.Context(), c.Queue, domain.GroupView{Counters: counters, DeadLetters: dead, Outcomes: outcomes})
	if err != nil {
		return err
	}
	from, to := pageBounds(&c.Query, len(groups))
	list := api.GroupList{QueueID: string(queue.Ref.Queue), QueueName: queue.Name, Groups: make([]api.Group, 0, to-from)}
	if dead {
		list.RedrivePolicy = redrivePolicy(queue)
	}
	for _, g := range groups[from:to] {
		item := api.Group{
			ID: string(g.Ref.Group), Name: g.Name, Routing: newRoutingItem(c, a.svc.MaskGroup(c, g)),
			Produced: count(g.Produced), Consumed: count(g.Consumed), Available: count(g.Available), Outcomes: newOutcomesItem(g.Outcomes),
		}
		if g.Routing.Target.IsHTTP() {
			item.Target.Effective = newEffectiveItem(queue, g.Routing)
		}
		if dead {
			item.DeadProduced, item.DeadAvailable = new(count(g.DeadProduced)), new(count(g.DeadAvailable))
		}
		if len(g.MessageTags) > 0 {
			item.Tags, item.TagType = g.MessageTags, "or"
			if g.Match == domain.AllTags {
				item.TagType = "and"
			}
		}
		list.Groups = append(list.Groups, item)
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) deleteGroup(c *middleware.Call) error {
	return noContent(c, a.Broker.DeleteGroup(c.Context(), c.Group))
}

// listConsumers lists the consumers of a group. Only operators and the queue's managers see their addresses and programs.
func (a *Adapter) listConsumers(c *middleware.Call) error {
	found, err := a.Broker.Consumers(c.Context(), c.Group)
	if err != nil {
		return err
	}
	list := api.Consumers{Consumers: convert(found.Consumers, newConsumerItem), Since: timestamp(found.Since), Complete: found.Complete}
	if !seesAddresses(c, c.Queue.Queue) {
		list.Consumers = convert(list.Consumers, redactConsumer)
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) updateGroup(c *middleware.Call, req api.GroupChange) error {
	target, delivery := api.Value(req.Target), req.Delivery.OrZero()
	setsTarget, setsDelivery := target != api.TargetChange{}, req.Delivery.Given && (req.Delivery.Value == nil || delivery != api.DeliveryChange{})
	onlyPauses := delivery.Paused.OrZero() && delivery == api.DeliveryChange{Paused: delivery.Paused}
	_, err := changeDelivery(domain.DeliveryPolicy{}, req.Delivery)
	if err := cmp.Or(checkTarget(c, target), err); err != nil {
		return err
	}
	if req.Filter == nil && !setsTarget && !setsDelivery {
		return invalidf("the update is empty: set filter, or a field of target or delivery")
	}
	g, err := a.Broker.UpdateGroup(c.Context(), c.Group, func(r *domain.Routing) (err error) {
		switch r.Delivery, err = changeDelivery(r.Delivery, req.Delivery); {
		case err != nil:
			return err
		case req.Filter == nil && req.Target == nil && (r.Target == nil || onlyPauses):
			return nil // the change lets no target receive messages that the old policy held back
		case r.Target.IsSubscription() && (req.Filter != nil || setsTarget):
			return invalidf("only delivery can be set for an SNS subscription; update the subscription instead")
		case req.Target != nil && r.Target == nil:
			return invalidf("the consumer group has no target; create another group with one")
		case setsTarget:
			if err := changeTarget(r.Target, target); err != nil {
				return err
			}
		}
		r.Filter = api.ValueOr(req.Filter, r.Filter)
		return c.CheckRouting(c.Queue.Queue, *r)
	})
	if err != nil {
		return err
	}
	auditAuthorization(c, (*domain.TargetSecret)(target.Authorization))
	if auditTarget(c, g.Routing.Target); setsDelivery {
		auditDelivery(c, g.Routing.Delivery)
	}
	return c.JSON(http.StatusOK, a.newGroupSettings(c, g))
}

func (a *Adapter) newGroupSettings(c *middleware.Call, g domain.Group) api.GroupSettings {
	return api.GroupSettings{Ref: groupRef(g), Routing: newRoutingItem(c, a.svc.MaskGroup(c, g))}
}
