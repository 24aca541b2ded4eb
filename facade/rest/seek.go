package rest

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"dms/facade/api"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/mapping/domain"
)

// seekGroup resets the position of a group, or previews the effect.
func (a *Adapter) seekGroup(c *middleware.Call, req api.Seek) error {
	p, err := parsePosition(req.Position)
	if err != nil {
		return err
	}
	if err := a.checkSeek(c, *p); err != nil {
		return err
	}
	c.Info.DryRun = req.DryRun
	m, err := a.Broker.MoveGroup(c.Context(), c.Group, *p, req.DryRun)
	if err != nil {
		return err
	}
	if !req.DryRun {
		c.RecordChange("position", strconv.FormatUint(m.From, 10), strconv.FormatUint(m.To, 10))
	}
	return c.JSON(http.StatusOK, api.SeekResult{DryRun: req.DryRun, SeekEffect: api.SeekEffect(m)})
}

func parsePosition(in api.Position) (*domain.Position, error) {
	sequence, err := optional(in.Sequence, checkSequence)
	p := &domain.Position{To: domain.PositionKind(in.To), Sequence: sequence}
	if in.Time != nil {
		t, err := time.Parse(time.RFC3339Nano, *in.Time)
		if err != nil || t.Year() < 1970 || t.Year() > 9999 {
			return nil, invalidf("time must be a time like 2026-01-31T12:00:00Z")
		}
		p.Time = decode.ClampTime(t)
	}
	return p, cmp.Or(err, p.Validate())
}

func (a *Adapter) checkSeek(c *middleware.Call, to domain.Position) error {
	g, err := groupToCheck(c, a.Broker, c.Group.Group)
	switch selective := g.Routing.Filter != "" || len(g.MessageTags) > 0; {
	case err != nil:
		return err
	case g.Routing.Target != nil: // the target receives the old messages again
		return c.CheckRouting(c.Queue.Queue, g.Routing)
	case selective && to.To != domain.AtBegin && to.To != domain.AtEnd: // the counts show which messages match
		return c.CheckData(middleware.ReadsContents, c.Queue.Queue, "a seek to a sequence or time in a group with a filter or tags")
	}
	return nil
}
