package schema

import (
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

	// In a job with a Holder, Backlog replaces Group, and the request's target is Queued and ToSources instead of Returns.
	Backlog domain.GroupID `json:"backlog,omitempty"`
	Returns domain.Target  `json:"returns,omitempty"` // ToGroup or ToQueue

	// Removing lists the dead letters that are stored at their destination, but not counted yet. It is recorded before their removal,
	// so that a node that takes over can count those that are gone.
	Removing []uint64 `json:"removing,omitempty"`

	FilterErrors domain.SearchFailures `json:"filter_errors,omitzero"`

	stored.UnknownFields
}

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
