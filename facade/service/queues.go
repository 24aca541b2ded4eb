package service

import (
	"dms/facade/middleware"
	"dms/mapping/domain"
)

// Delete deletes the call's queue, and adds its name to the audit record.
func (o *Ops) Delete(c *middleware.Call) error {
	if name := o.Name(c, c.Queue.Queue); name != "" {
		c.Info.Object.QueueNames = []string{name}
	}
	return o.Queues.DeleteQueue(c.Context(), c.Queue)
}

// Purge purges the call's queue for any API, and adds the source and the count to the audit record.
func (o *Ops) Purge(c *middleware.Call, p domain.Purge) (int64, error) {
	if p.Cause != "" {
		if err := c.CheckData(middleware.ReadsContents, c.Queue.Queue, "selecting dead letters by their cause"); err != nil {
			return 0, err
		}
	}
	c.Info.DryRun, c.Info.Object.Source = p.DryRun, string(p.Source)
	if p.Group != "" {
		c.RecordObject(c.Queue.Queue, p.Group)
	}
	n, err := o.Workbench.Purge(c.Context(), c.Queue, p)
	if err == nil && !p.DryRun {
		if c.Info.Object.Messages == nil {
			c.Info.Object.Messages = new(int64)
		}
		*c.Info.Object.Messages += n // an SQS purge has two sources
	}
	return n, err
}

// CancelJob cancels a job of a queue or a project, and adds the job with its queue and group to the audit record.
func (o *Ops) CancelJob(c *middleware.Call, ref domain.QueueRef, id domain.JobID) (domain.Job, error) {
	job, err := o.Workbench.CancelJob(c.Context(), ref, id)
	if err != nil {
		return job, err
	}
	if c.RecordObject(job.Group.Queue); job.Group.Group != "" {
		c.RecordObject(job.Group.Queue, job.Group.Group)
	}
	c.RecordChange("jobs."+string(id), "", string(job.State))
	return job, nil
}

// Name returns the name of a queue in the call's project, or "" if it is unknown.
func (o *Ops) Name(c *middleware.Call, id domain.QueueID) string {
	if o.SQS == nil {
		return ""
	}
	q, _, _ := o.SQS.SQSQueue(c.Context(), domain.QueueRef{Project: c.Project.ID, Queue: id}) // an unreadable queue can still be deleted
	return q.Name
}

// MayObserveName is Call.MayObserve for a queue name. A queue that is missing or cannot be read counts as hidden.
func (o *Ops) MayObserveName(c *middleware.Call, name string) bool {
	if !c.QueueScoped {
		return true
	}
	if c.VisibleNames == nil {
		c.VisibleNames = make(map[string]bool)
		for id := range c.Caller().Grants[c.Project.ID].Queues {
			c.VisibleNames[o.Name(c, domain.QueueID(id))] = true
		}
	}
	return name != "" && c.VisibleNames[name]
}
