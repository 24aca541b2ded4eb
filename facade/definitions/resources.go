package definitions

import (
	"context"
	"fmt"
	"sync"
)

const (
	// maxMemory limits the memory for one file, in bytes. An export of 1 MiB needs less.
	maxMemory = 128 << 20
	// Upper bounds on the memory of a plan for each of its objects, in bytes.
	perObject = 1536 // a queue, topic, subscription or alarm
	perGroup  = 640
)

// meter charges the memory for one file to its project, before it is allocated.
type meter struct {
	reserve        func(bytes int64) (release func(), _ error) // nil reserves nothing
	release        func()
	used, reserved int64
}

// charge adds bytes, which may be negative. It holds a single reservation, which a small budget admits more readily than several.
func (m *meter) charge(bytes int64) (err error) {
	if m.used += bytes; m.used > maxMemory {
		return invalid(fmt.Sprintf("the file needs more than %d MiB of memory: split it", maxMemory>>20))
	}
	if m.reserve == nil || m.used <= m.reserved && bytes >= 0 {
		return nil
	}
	m.close()
	m.reserved = min(m.used+m.used/8, maxMemory)
	m.release, err = m.reserve(m.reserved)
	return err
}

func (m *meter) close() {
	if m.release != nil {
		m.release()
	}
	m.release, m.reserved = nil, 0
}

// planMemory is an upper bound on the memory for planning a file, apart from the parts that the decoder has charged.
func (f *File) planMemory() int64 {
	objects, groups := len(f.Queues)+len(f.Topics)+len(f.Alarms), 0
	for _, q := range f.Queues {
		objects, groups = objects+len(q.SubscribesTo), groups+len(q.Groups)
	}
	for _, t := range f.Topics {
		objects, groups = objects+len(t.Subscriptions), groups+len(t.Groups)
	}
	return int64(objects*perObject + groups*perGroup)
}

// Turns limits each project, independently, to reading and validating one file at a time, and so to one core. The zero value works.
type Turns struct {
	running sync.Map // from a project's ID or alarmTurn to a channel that is closed when its turn ends
}

// take waits for a turn, or until ctx ends.
func (t *Turns) take(ctx context.Context, key any) (end func(), _ error) {
	mine := make(chan struct{})
	for {
		other, taken := t.running.LoadOrStore(key, mine)
		if !taken {
			return func() {
				t.running.Delete(key)
				close(mine)
			}, nil
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
