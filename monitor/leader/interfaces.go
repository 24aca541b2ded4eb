package leader

import (
	"context"
	"errors"
	"time"

	"dms/mapping/domain"
	"dms/monitor/sample"
	"dms/tenancy"
)

// ErrConflict means that a record has another revision than the caller expected.
var ErrConflict = errors.New("the record was modified concurrently")

type Record struct {
	Key      string
	Value    []byte
	Revision uint64 // 0: there is none
}

// Records are changed by compare-and-set, and read from the leader.
type Records interface {
	Get(ctx context.Context, key string) (Record, error)
	// Put replaces the record if it is still at the revision, otherwise it returns ErrConflict.
	// Revision 0 means that there is no record.
	Put(ctx context.Context, key string, value []byte, revision uint64) (uint64, error)
	Delete(ctx context.Context, key string) error
	// List returns the records whose keys match the pattern and that have changed at the revision
	// or later.
	List(ctx context.Context, pattern string, from uint64) ([]Record, error)
}

// Journal stores the histories of alarms.
type Journal interface {
	Append(ctx context.Context, key, id string, value []byte) error
	Read(ctx context.Context, key string, from time.Time, f func(at time.Time, value []byte) error) error
	Forget(ctx context.Context, key string) error
}

// Project is the state that all nodes have of a project.
type Project struct {
	tenancy.Project
	Queues []domain.QueueStats
	Used   int64 // bytes stored
	Err    error // why no data is available now
}

// Collected are the responses of all nodes.
type Collected struct {
	At       time.Time
	Projects []Project
	Runs     map[string][]sample.Counted // by the run of a node
	Missing  int                         // nodes that did not respond
}

type Collector interface {
	Collect(context.Context) (Collected, error)
}
