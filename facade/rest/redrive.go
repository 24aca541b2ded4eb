package rest

import (
	"cmp"
	"net/http"

	"dms/facade/api"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/mapping/domain"
	"dms/mapping/policy"
)

// redriveDeadLetters starts to move dead letters, or counts them.
func (a *Adapter) redriveDeadLetters(c *middleware.Call) error {
	group, req, err := parseRedrive(c)
	if err != nil {
		return err
	}
	if err := a.checkRedrive(c, group, req); err != nil {
		return err
	}
	c.Info.DryRun, c.Info.Object.Destination = req.DryRun, string(req.Other)
	switch {
	case group == "":
		c.Info.Object.Destination = cmp.Or(string(req.Other), string(domain.ToSources))
	case req.Target == domain.ToQueue:
		c.Info.Object.Destination = string(c.Queue.Queue)
	}
	if group != "" {
		c.RecordObject(c.Queue.Queue, group)
	}
	jobs, err := a.svc.Redrive(c, group, req)
	if err != nil {
		return err
	}
	item := newJobItem(jobs[0])
	last := &item
	for _, job := range jobs[1:] {
		last.Second = new(newJobItem(job))
		last = last.Second
	}
	if req.DryRun {
		return c.JSON(http.StatusOK, item)
	}
	return c.JSON(http.StatusAccepted, item)
}

func parseRedrive(c *middleware.Call) (group domain.GroupID, r domain.Redrive, _ error) {
	req, err := decode.Body[api.Redrive](c.Body)
	switch {
	case err != nil:
		return "", r, err
	case len(req.Attributes) > domain.MaxSearchAttributes:
		return "", r, invalidf("attributes must have at most %d elements", domain.MaxSearchAttributes)
	}
	r = domain.Redrive{Target: domain.Target(req.Target), Search: domain.Search{Text: req.Text, Filter: req.Filter}, Rate: req.Rate, Stop: req.Stop, DryRun: req.DryRun, All: req.All}
	var errs [7]error
	group, errs[0] = optionalGroup(req.Group)
	r.Other, errs[1] = optional(req.Other, c.ParseQueueID)
	r.Sequences, errs[2] = parseSequences(req.Sequences.Given, req.Sequences.OrZero())
	r.Search.MessageTags, errs[3] = parseMessageTags("labels", req.MessageTags)
	r.Search.Attributes, errs[4] = decode.Each("attributes", req.Attributes, func(a api.Attribute) (domain.Attribute, error) {
		return domain.Attribute(a), domain.Attribute(a).Validate()
	})
	r.IDs, errs[5] = parseMessageIDs(req.IDs)
	r.Search.QueueSequences, errs[6] = parseNumbering(req.Numbering)
	if err := cmp.Or(cmp.Or(errs[:]...), checkSelector("group_key", req.GroupKey), checkSelector("cause", req.Cause), checkRate(req.Rate, domain.MaxRate)); err != nil {
		return "", r, err
	}
	if r.All && (group != "" || r.Target != domain.ToOther) {
		return "", r, invalidf(`all_messages requires target "other", and no group_id`)
	}
	r.Search = r.Search.Where("group_key", req.GroupKey.OrZero()).Where("cause", req.Cause.OrZero())
	return group, r, r.Validate()
}

func checkRate(rate, maximum int) error {
	if rate < 0 || rate > maximum {
		return invalidf("rate must be a whole number from 0 to %d", maximum)
	}
	return nil
}

// checkSelector rejects an empty value. Treating it as all dead letters would make a mistake costly.
func checkSelector(name string, value api.Nullable[string]) error {
	if value.Given && value.OrZero() == "" {
		return invalidf("%s must not be empty; leave it out for all dead letters", name)
	}
	return nil
}

// parseSequences is checkSelector for the sequence numbers of dead letters.
func parseSequences(given bool, all []uint64) ([]uint64, error) {
	if given && (len(all) == 0 || len(all) > domain.MaxChosen) {
		return nil, invalidf("sequences must have 1 to %d elements; leave it out for all dead letters", domain.MaxChosen)
	}
	return decode.Each("sequences", all, checkSequence)
}

// parseMessageIDs is parseSequences for the IDs of dead letters.
func parseMessageIDs(ids api.Nullable[[]string]) ([]domain.MessageID, error) {
	all := ids.OrZero()
	if ids.Given && (len(all) == 0 || len(all) > domain.MaxChosen) {
		return nil, invalidf("message_ids must have 1 to %d elements; leave it out for all dead letters", domain.MaxChosen)
	}
	return decode.Each("message_ids", all, parseMessageID)
}

// parseNumbering returns domain.Search.QueueSequences.
func parseNumbering(numbering string) (bool, error) {
	if numbering != "" && numbering != api.NumberingOfStore && numbering != api.NumberingOfQueue {
		return false, invalidf("numbering must be %q or %q", api.NumberingOfStore, api.NumberingOfQueue)
	}
	return numbering == api.NumberingOfQueue, nil
}

func (a *Adapter) checkRedrive(c *middleware.Call, group domain.GroupID, req domain.Redrive) error {
	if err := a.svc.EnforceMove(c, c.Queue.Queue); err != nil {
		return err
	}
	if req.Target == domain.ToOther || req.Target == domain.ToQueue && group != "" { // Service.Redrive checks the sources of a dead-letter queue
		if err := c.Enforce(cmp.Or(req.Other, c.Queue.Queue), policy.Send); err != nil {
			return err
		}
	}
	if !req.Search.Empty() {
		if err := c.CheckData(middleware.ReadsContents, c.Queue.Queue, "selecting dead letters by their contents"); err != nil {
			return err
		}
	}
	g, err := groupToCheck(c, a.Broker, group)
	if err != nil {
		return err
	}
	return service.CheckRedriveOf(c, g, req.Target)
}
