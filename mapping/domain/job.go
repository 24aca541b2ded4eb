package domain

import (
	"time"

	"dms/tenancy/base/errcode"
)

// Limits of moving dead letters.
const (
	MaxChosen      = 1000   // dead letters chosen one by one
	MaxRate        = 10_000 // messages in a second
	MaxRunningJobs = 5      // of one project
	MaxJobs        = 100    // kept of one project, finished ones for a week
)

// JobID is the id of a job: a random UUID in lower case.
type JobID string

// ParseJobID accepts only the form of JobID. Any other id is that of an unknown job.
func ParseJobID(s string) (JobID, error) {
	if !canonicalUUID(s) {
		return "", errcode.Errorf(errcode.JobNotFound, "the project has no job with this ID")
	}
	return JobID(s), nil
}

// Target is where dead letters go.
type Target string

const (
	ToGroup Target = "group" // back to the group they died in, and to no other
	ToQueue Target = "queue" // into their queue like new messages: every group gets them
	ToOther Target = "other" // into another queue of the project
	// ToSources is back into the queues that they come from. It is for messages that were moved into a queue as dead letters.
	ToSources Target = "sources"
)

// Redrive is a request to move dead letters of a group, so that they are consumed again.
type Redrive struct {
	Target Target  `json:"Target"`
	Other  QueueID `json:"Other"` // for ToOther
	// Sequences selects dead letters as a peek has returned them. Without any, Search does.
	Sequences []uint64 `json:"Sequences"`
	// IDs selects dead letters instead of Sequences. A job stores their sequences.
	IDs    []MessageID `json:"-"`
	Search Search      `json:"Search"`
	Rate   int         `json:"Rate"`   // messages in a second at most; 0 means no limit
	Stop   bool        `json:"Stop"`   // at the first message that cannot be moved
	DryRun bool        `json:"DryRun"` // only count
	// All also moves the messages of a dead-letter queue that have not failed. A job stores it as Holder.OnlyFailed.
	All bool `json:"-"`
	// Queued moves the messages that SQS clients would receive, not a group's dead letters. OtherName is then the name of Other.
	Queued    bool   `json:"Queued,omitempty"`
	OtherName string `json:"OtherName,omitempty"`
	// Permitted lists the queues that the starter of a job with the target ToSources manages. Empty means all queues.
	Permitted []QueueID `json:"Permitted,omitempty"`
	// Holder, if set, has the dead letters. ToGroup and ToQueue then mean the source of each, and a subscription's dead letter
	// returns only to that subscription.
	Holder *Holder `json:"Holder,omitempty"`
}

// ProblemOverQuota is the Problem of a move task that lacks storage.
const ProblemOverQuota = "the project's storage quota is exhausted: consume or purge messages, or raise the quota"

func (r Redrive) Validate() error {
	switch r.Target {
	case ToGroup, ToQueue:
		if r.Other != "" {
			return errcode.Errorf(errcode.BadManageBody, `queue_id is only valid with target "other"`)
		}
	case ToOther:
		if r.Other == "" {
			return errcode.Errorf(errcode.BadManageBody, `queue_id is required with target "other"`)
		}
	default:
		return errcode.Errorf(errcode.BadManageBody, `target must be "group", "queue" or "other"`)
	}
	if err := validateChosen(r.Sequences, r.IDs); err != nil {
		return err
	}
	if r.Rate < 0 || r.Rate > MaxRate {
		return errcode.Errorf(errcode.BadManageBody, "rate must be 0 to %d messages per second", MaxRate)
	}
	return r.Search.Validate()
}

func validateChosen(sequences []uint64, ids []MessageID) error {
	switch {
	case len(sequences) > MaxChosen:
		return errcode.Errorf(errcode.BadManageBody, "sequences must have at most %d elements", MaxChosen)
	case len(ids) > MaxChosen:
		return errcode.Errorf(errcode.BadManageBody, "message_ids must have at most %d elements", MaxChosen)
	case len(sequences) > 0 && len(ids) > 0:
		return errcode.Errorf(errcode.BadManageBody, "sequences and message_ids cannot be given together")
	}
	return nil
}

type JobState string

const (
	JobRunning   JobState = "running"
	JobDone      JobState = "done"
	JobCancelled JobState = "cancelled"
	JobFailed    JobState = "failed" // it stopped at a failure
)

// Job is a redrive that runs or has ended. If its node dies, another one goes on.
type Job struct {
	ID      JobID
	State   JobState
	Group   GroupRef
	Request Redrive
	Total   int64  // dead letters there were to look at when it began
	Moved   int64  // given another chance
	Skipped int64  // not wanted, or in the hands of a consumer of dead letters
	Failed  int64  // could not be moved, and are still dead letters
	Problem string // why the latest one could not be moved
	Created time.Time
	Updated time.Time

	FilterErrors SearchFailures // they also count as skipped
}
