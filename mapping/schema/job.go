package schema

import (
	"cmp"
	"encoding/json"

	"dms/mapping/domain"
	"dms/tenancy/base/stored"
)

// Job is the stored state of a redrive job, which moves dead letters in the background. It is updated only by
// compare-and-set: the node that wrote it last owns the job, and a previous owner stops when its next update fails.
type Job struct {
	Queue   domain.QueueID  `json:"queue"`
	Group   domain.GroupID  `json:"group"`
	Request JobRequest      `json:"request"`
	State   domain.JobState `json:"state"`
	Owner   string          `json:"owner"`   // ID of the node process that runs the job
	Through uint64          `json:"through"` // dead letters up to this sequence have been processed
	End     uint64          `json:"end"`     // sequence of the last dead letter that the job covers
	Total   int64           `json:"total"`
	Moved   int64           `json:"moved"`
	Skipped int64           `json:"skipped"`
	Failed  int64           `json:"failed"`
	Problem string          `json:"problem,omitempty"`
	Created int64           `json:"created"` // creation time of the job, in Unix milliseconds
	Updated int64           `json:"updated"`

	// Backlog and Returns hold the group and the target of a HolderRedrive; see SetRedrive. Read them with SourceGroup and Requested.
	Backlog domain.GroupID `json:"backlog,omitempty"`
	Returns domain.Target  `json:"returns,omitempty"` // ToGroup or ToQueue

	// Removing lists the dead letters that are stored at their destination, but not counted yet. It is recorded before their removal,
	// so that a node that takes over can count those that are gone.
	Removing []uint64 `json:"removing,omitempty"`

	FilterErrors domain.SearchFailures `json:"filter_errors,omitzero"`

	stored.UnknownFields
}

// JobKind says which messages a job moves.
type JobKind int

const (
	GroupRedrive  JobKind = iota // the dead letters that a consumer group stores
	HolderRedrive                // the dead letters in a dead-letter queue, selected as for a GroupRedrive
	MoveTask                     // the messages that SQS clients would receive from a queue (StartMessageMoveTask)
)

// SetRedrive records the request of a GroupRedrive or a HolderRedrive, and the group from which it reads.
//
// Release 0.8.0 reads jobs, but knows no HolderRedrive. Such a job is therefore stored in the form of a MoveTask without a group:
// the request is marked as Queued, the group is in Backlog, and a target in the source queues is in Returns.
func (j *Job) SetRedrive(group domain.GroupID, req domain.Redrive) {
	j.Request = JobRequest{Redrive: req}
	if req.Holder == nil {
		j.Group = group
		return
	}
	j.Backlog = group
	j.Request.Queued = true
	if req.Target != domain.ToOther {
		j.Returns = req.Target
		j.Request.Target = domain.ToSources
	}
}

// Kind returns which messages the job moves.
func (j Job) Kind() JobKind {
	switch {
	case !j.Request.Queued:
		return GroupRedrive
	case j.Request.Holder != nil:
		return HolderRedrive
	}
	return MoveTask
}

// SourceGroup returns the consumer group of Queue whose dead letters or backlog the job moves.
func (j Job) SourceGroup() domain.GroupID { return cmp.Or(j.Group, j.Backlog) }

// Requested returns the job's request with the target that its caller has chosen.
func (j Job) Requested() domain.Redrive {
	req := j.Request.Redrive
	req.Target = cmp.Or(j.Returns, req.Target)
	return req
}

// ReturnsToSources reports whether the job is a HolderRedrive that returns each dead letter to the queue or group that it came from.
func (j Job) ReturnsToSources() bool { return j.Returns != "" }

// JobRequest holds a job's immutable parameters. It keeps the original JSON, because an older node that takes over would drop fields.
type JobRequest struct {
	domain.Redrive
	text string
}

func (r *JobRequest) UnmarshalJSON(b []byte) error {
	r.text = string(b)
	return json.Unmarshal(b, &r.Redrive)
}

func (r JobRequest) MarshalJSON() ([]byte, error) {
	if r.text != "" {
		return []byte(r.text), nil
	}
	return json.Marshal(r.Redrive)
}

func (j Job) Ended() bool { return j.State != domain.JobRunning }
