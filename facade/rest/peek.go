package rest

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// peekMessages shows messages without consuming them.
func (a *Adapter) peekMessages(c *middleware.Call) error {
	withLast := c.Query.Flag("include_last_sequence", false)
	p, err := parsePeek(c)
	switch {
	case err != nil:
	case p.Source == domain.InDead:
		p.Holders, err = a.svc.Holders(c, p.Group)
	case p.Source == domain.InQueue:
		p.OmitSettled, err = a.svc.HidesConsumed(c)
	}
	if err != nil {
		return err
	}
	page, err := a.Broker.Peek(c.Context(), c.Queue, p)
	if err != nil {
		return err
	}
	size := 256
	for _, m := range page.Messages {
		size += len(m.Payload) + 512
	}
	body := append(make([]byte, 0, size), `{"messages":[`...)
	for i, m := range page.Messages {
		if i > 0 {
			body = append(body, ',')
		}
		body = a.appendPeeked(c, body, m)
	}
	rest := api.Page{Scanned: page.Scanned, FilterErrors: api.FilterErrors(page.FilterErrors), Next: page.Next}
	if withLast {
		rest.LastSequence = &page.Last
	}
	_ = middleware.WriteJSON(c.Writer, http.StatusOK, appendFields(append(body, ']'), mustJSON(rest)))
	return nil
}

func parsePeek(c *middleware.Call) (domain.Peek, error) {
	q := &c.Query
	p := domain.Peek{
		Source: domain.Source(cmp.Or(q.Single("source"), string(domain.InQueue))), Newest: q.Choice("order", "oldest", "newest") == "newest",
		FromTime: q.Time("from_time"), Cursor: q.Single("cursor"),
		Search: domain.Search{Text: q.Single("text"), Filter: q.Single("filter"), MessageTags: queryMessageTags(q, "tag", "label")},
	}
	p.Search.QueueSequences = q.Choice("numbering", api.NumberingOfStore, api.NumberingOfQueue) == api.NumberingOfQueue
	p.Group = queryGroup(c, "group_id")
	if from := q.Single("from_sequence"); from != "" {
		var err error
		p.FromSequence, err = parseSequence("from_sequence", from)
		q.Reject(err)
	}
	p.Limit, _ = strconv.Atoi(cmp.Or(q.Single("limit"), strconv.Itoa(domain.DefaultPeek))) // Validate rejects 0 and names the range
	for _, value := range q.Values["attribute"] {
		name, want, ok := strings.Cut(value, "=")
		if !ok {
			q.Reject(errcode.Errorf(errcode.BadParameters, "attribute must have the form name=value"))
		}
		p.Search.Attributes = append(p.Search.Attributes, domain.Attribute{Name: name, Value: want})
	}
	p.Search = p.Search.Where("group_key", q.Single("group_key")).Where("cause", q.Single("cause"))
	q.Reject(p.Validate())
	return p, q.Err
}

func newDeadItem(d *domain.DeadLetter) *api.DeadLetter {
	if d == nil {
		return nil
	}
	return &api.DeadLetter{
		Queue: string(d.Queue), QueueName: d.QueueName, Group: string(d.Group), GroupName: d.GroupName, Sequence: d.Sequence, Failures: d.Deliveries,
		Reason: d.Reason, Cause: domain.CauseOf(d.Reason), FirstReceived: timestamp(d.FirstReceived), Died: timestamp(d.Died), StoredIn: string(d.StoredIn),
	}
}

// appendPeeked appends an api.Peeked. It copies the body and the attributes from the stored payload unchanged.
func (a *Adapter) appendPeeked(c *middleware.Call, dst []byte, m domain.Peeked) []byte {
	info := mustJSON(api.MessageInfo{
		Sequence: m.Sequence, ID: string(m.ID), Sent: timestamp(m.Sent), Size: len(m.Payload), MessageTags: append([]string{}, m.MessageTags...),
		State: string(m.State), Until: timestamp(m.Until), Failures: m.Failures, Due: timestamp(m.Due), Dead: newDeadItem(a.svc.MaskDeadLetter(c, m.Dead)),
	})
	return appendFields(append(dst, info[:len(info)-1]...), stripMessageTags(m.Payload))
}

// appendFields completes an open JSON object with the fields of another object. Both must have fields.
func appendFields(open, object []byte) []byte { return append(append(open, ','), object[1:]...) }

// showMessage shows one message, and its state and outcome in every group.
func (a *Adapter) showMessage(c *middleware.Call) error {
	seq, err := parseSequence("the sequence in the URL", c.Item)
	explain := c.Query.Flag("explain", false)
	if err := cmp.Or(err, c.Query.Err); err != nil {
		return err
	}
	h, err := a.Broker.Message(c.Context(), c.Queue, seq)
	if err != nil {
		return err
	}
	if err := service.CheckContents(c, h.Groups); err != nil {
		return err
	}
	groups := groupHistories(c, h.Groups)
	if explain {
		if err := a.explain(c, seq, groups); err != nil {
			return err
		}
	}
	body := a.appendPeeked(c, []byte(`{"message":`), h.Message)
	_ = middleware.WriteJSON(c.Writer, http.StatusOK, appendFields(body, mustJSON(api.History{Groups: groups})))
	return nil
}
