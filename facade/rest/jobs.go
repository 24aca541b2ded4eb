package rest

import (
	"cmp"
	"context"
	"net/http"

	"dms/facade/api"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/mapping/domain"
)

func newJobItem(j domain.Job) api.Job {
	return api.Job{
		ID: string(j.ID), Type: "redrive", State: string(j.State), Queue: string(j.Group.Queue), Group: string(j.Group.Group),
		Target: string(j.Request.Target), Other: string(j.Request.Other), DryRun: j.Request.DryRun, Rate: j.Request.Rate,
		Total: j.Total, Moved: j.Moved, Skipped: j.Skipped, Failed: j.Failed, Problem: j.Problem,
		Created: timestamp(j.Created), Updated: timestamp(j.Updated), FilterErrors: api.FilterErrors(j.FilterErrors),
	}
}

// listJobs lists the project's jobs, newest first.
func (a *Adapter) listJobs(c *middleware.Call) error {
	ref := domain.QueueRef{Project: c.Project.ID, Queue: queryQueue(c, "queue_id")}
	if c.Query.Err != nil {
		return c.Query.Err
	}
	jobs, err := a.Broker.Jobs(c.Context(), ref)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, api.JobList{Jobs: convert(jobs, newJobItem)})
}

func (a *Adapter) showJob(c *middleware.Call) error { return a.withJob(c, a.Broker.Job) }

// cancelJob stops a job. It does not undo the moves so far.
func (a *Adapter) cancelJob(c *middleware.Call) error {
	return a.withJob(c, func(_ context.Context, project domain.QueueRef, id domain.JobID) (domain.Job, error) {
		return a.svc.CancelJob(c, project, id)
	})
}

// withJob calls act with the job in the URL, and responds with the result.
func (a *Adapter) withJob(c *middleware.Call, act func(context.Context, domain.QueueRef, domain.JobID) (domain.Job, error)) error {
	id, err := domain.ParseJobID(c.Item)
	if err != nil {
		return err
	}
	job, err := act(c.Context(), domain.QueueRef{Project: c.Project.ID}, id)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, newJobItem(job))
}

// purgeQueue removes messages, or counts them in a dry run.
func (a *Adapter) purgeQueue(c *middleware.Call) error {
	p, err := parsePurge(c.Body)
	if err != nil {
		return err
	}
	purged, err := a.svc.Purge(c, p)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, purged)
}

func parsePurge(body []byte) (domain.Purge, error) {
	req, err := decode.Body[api.Purge](body)
	group, badGroup := optionalGroup(req.Group)
	sequences, badSequences := parseSequences(req.Sequences != nil, req.Sequences)
	ids, badIDs := parseMessageIDs(req.IDs)
	queueSequences, badNumbering := parseNumbering(req.Numbering)
	p := domain.Purge{
		Source: domain.Source(req.Source), Group: group, DryRun: req.DryRun, Sequences: sequences, IDs: ids,
		Cause: req.Cause.OrZero(), Filter: req.Filter.OrZero(), QueueSequences: queueSequences,
	}
	return p, cmp.Or(err, badGroup, badSequences, badIDs, badNumbering, checkSelector("cause", req.Cause), checkSelector("filter", req.Filter), p.Validate())
}
