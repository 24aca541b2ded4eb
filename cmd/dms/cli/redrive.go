package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"dms/facade/api"
	"dms/facade/client"
	"dms/tenancy/base/tick"

	"github.com/spf13/cobra"
)

func newRedrive() *cobra.Command {
	var r api.Redrive
	var search client.Search
	var ids chosenIDs
	cmd := call("redrive QUEUE [GROUP]", "Redrive the dead letters of a group or a dead-letter queue, and wait for the job", onDeadLetters(func(s *session, q, group string) error {
		r.Group, r.MessageTags, r.Text, r.Filter = group, search.MessageTags, search.Text, search.Filter
		r.GroupKey, r.Cause = selector(search.GroupKey), selector(search.Cause)
		r.IDs, r.Numbering = ids.field(), numbering(search.Filter)
		if err := s.resolveRedriveTarget(q, &r); err != nil {
			return err
		}
		if r.All && (group != "" || r.Other == nil) {
			return Usage("--all requires --to QUEUE, and cannot be combined with GROUP")
		}
		missing, err := ids.unmatched(func(one chosenIDs) (int64, error) {
			single := r
			single.IDs = one.field()
			single.DryRun = true
			return s.countRedriven(q, single)
		})
		if err != nil {
			return err
		}
		job, err := s.Redrive(s.cmd.Context(), q, r)
		if err != nil {
			return err
		}
		verb, second := "would be moved", job.Second
		if !r.DryRun {
			verb = "moved"
			job, err = s.awaitJob(job)
		}
		for ; second != nil; second = second.Second {
			more, failed := *second, error(nil)
			if !r.DryRun {
				more, failed = s.awaitJob(more)
			}
			job.Total, job.Moved, job.Skipped, job.Failed = job.Total+more.Total, job.Moved+more.Moved, job.Skipped+more.Skipped, job.Failed+more.Failed
			job.Problem, err = cmp.Or(job.Problem, more.Problem), errors.Join(err, failed)
		}
		if job.Total == 0 && group == "" && !r.All {
			s.cmd.PrintErrln("To move messages that have not failed in DMS, pass --all and --to QUEUE.")
		}
		return errors.Join(err, s.showJob(job, verb), ids.check(job.Moved+job.Failed, missing))
	}), "dms message redrive orders billing --dry-run", "dms message redrive orders billing --rate 100", "dms message redrive orders-dlq --filter 'body.total > 100'")
	cmd.Long = cmd.Short + `.

A group's dead letters include its messages in its dead-letter queue. Without GROUP,
QUEUE must be a dead-letter queue. The command then covers all that "dms message list
--dead" shows, and each dead letter returns to where it failed.
Messages that were sent to a dead-letter queue directly are moved only with --all.`
	cmd.Flags().StringVar(&r.Target, "to", "group", `target: "group" (where they failed), "queue" (all groups of that queue) or another queue's name`)
	cmd.Flags().IntVar(&r.Rate, "rate", 0, "maximum messages per second; 0 is unlimited")
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "count the dead letters without moving them")
	cmd.Flags().BoolVar(&r.All, "all", false, "also move the messages of a dead-letter queue that have not failed; requires --to QUEUE")
	ids.flag(cmd)
	searchFlags(cmd, &search)
	return cmd
}

// countRedriven returns how many dead letters a dry run selects in all its jobs.
func (s *session) countRedriven(queue string, dryRun api.Redrive) (n int64, _ error) {
	first, err := s.Redrive(s.cmd.Context(), queue, dryRun)
	for job := &first; job != nil; job = job.Second {
		n += job.Moved + job.Failed
	}
	return n, err
}

// onDeadLetters runs a command whose arguments are a queue and optionally a group. run gets their IDs.
func onDeadLetters(run func(s *session, queue, group string) error) func(*session, []string) error {
	return func(s *session, args []string) error {
		if len(args) > 1 {
			return onGroup(func(s *session, q string, g api.Group, _ []string) error { return run(s, q, g.ID) })(s, args)
		}
		return onQueue(func(s *session, q api.Queue, _ []string) error { return run(s, q.ID, "") })(s, args)
	}
}

// resolveRedriveTarget reads --to, which is a keyword or a queue.
func (s *session) resolveRedriveTarget(queueID string, r *api.Redrive) error {
	if !s.changed("to") {
		return nil
	}
	queues, err := s.QueuesNamed(s.cmd.Context(), r.Target)
	if err != nil {
		return err
	}
	to, found := byIDOrName(queues, r.Target, func(q api.Queue) (string, string) { return q.ID, q.Name })
	switch keyword := r.Target == "group" || r.Target == "queue"; {
	case keyword && found && to.ID != queueID:
		return Usage(fmt.Sprintf("--to %s is ambiguous, because a queue has that name: use %s for that queue, %s for all groups of the source, "+
			"or omit --to for this group", r.Target, to.ID, queueID))
	case keyword:
	case !found:
		return fmt.Errorf("queue %q not found", r.Target)
	case to.ID == queueID && r.Group != "":
		r.Target = "queue"
	default:
		r.Target, r.Other = "other", &to.ID
	}
	return nil
}

func (s *session) showJob(job api.Job, verb string) error {
	counts := fmt.Sprintf("%d of %d %s", job.Moved, job.Total, verb)
	if job.Skipped > 0 {
		counts += fmt.Sprintf(" (%d skipped: not matching, in flight or acknowledged)", job.Skipped)
	}
	if job.Problem != "" {
		counts += "; " + job.Problem
	}
	s.warnFilterErrors(job.FilterErrors)
	return s.Show(format[jobFormat](job), [][]string{{counts}})
}

// awaitJob returns the job's last known state, and an error unless the job succeeded completely.
func (s *session) awaitJob(job api.Job) (api.Job, error) {
	ctx, p := s.cmd.Context(), newProgress(s.cmd)
	defer p.clear()
	for job.State == "running" {
		tick.Sleep(ctx, pollInterval)
		latest, err := s.Job(ctx, job.ID)
		if err != nil {
			return job, fmt.Errorf(`stopped waiting, but the job continues; see "dms job show %s": %w`, job.ID, err)
		}
		job = latest
		p.update("%d of %d moved", job.Moved, job.Total)
	}
	if job.State != "done" || job.Failed > 0 {
		return job, fmt.Errorf("job %s ended in state %q with %s", job.ID, job.State, Counted(job.Failed, "failed message"))
	}
	return job, nil
}

func newJob() *cobra.Command {
	list := call("list", "List redrive jobs, newest first", func(s *session, _ []string) error {
		return s.showList("/jobs", "jobs", "id", "state", "moved", "skipped", "failed", "total", "created")
	}, "dms job list")
	show := call("show JOB", "Show a redrive job", func(s *session, args []string) error {
		return s.showResponse(http.MethodGet, "/jobs/"+url.PathEscape(args[0]), nil)
	}, `dms job show "$JOB"`)
	cancel := call("cancel JOB", "Cancel a redrive job; moved messages stay moved", func(s *session, args []string) error {
		return s.showResponse(http.MethodPost, "/jobs/"+url.PathEscape(args[0])+"/cancel", nil)
	}, `dms job cancel "$JOB"`)
	return Family("job", "Manage redrive jobs", list, show, cancel)
}
