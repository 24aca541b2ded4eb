package groupstate

import "testing"

func TestAttemptIsRepeatableWhileItsBatchIsUnchanged(t *testing.T) {
	const attempt, id = 77, firstKnownBatch
	for name, c := range map[string]struct {
		change func(*State)
		since  int64
		want   bool
	}{
		"unchanged": {func(*State) {}, 99, true},
		"too old":   {func(*State) {}, 100, false},
		"repeated":  {func(l *State) { l.Repeat(id, 300); l.Tick(299, "") }, 0, true},
		"expired":   {func(l *State) { l.Repeat(id, 150); l.Tick(150, "") }, 0, false},
		"deleted":   {func(l *State) { l.Settle(id, 1) }, 0, false},
		"settled":   {func(l *State) { l.Settle(id, 1); l.Settle(id, 2) }, 0, false},
		"skipped":   {func(l *State) { l.Withdraw(1, Skipped); l.Withdraw(2, Skipped) }, 0, false},
		"extended":  {func(l *State) { l.Extend(id, 2, 200) }, 0, false},
		"released":  {func(l *State) { l.Fail(id, 1, 0, "") }, 0, false},
		"reset":     {func(l *State) { l.Begin(1, 1) }, 0, false},
	} {
		l := newPerMessage(t)
		l.Lease(attempt, id, 100, 200, l.Next(100, 2))
		c.change(l)
		for source, ops := range map[string][]Op{"memory": nil, "snapshot": l.Snapshot(), "journal": l.Unsaved()} {
			state := l
			if ops != nil {
				state = New(true)
			}
			for _, o := range ops {
				state.Apply(o)
			}
			if got, ok := state.Repeatable(attempt, c.since); ok != c.want || ok && got != id {
				t.Errorf("%s, from %s: batch %d, repeatable %v", name, source, got, ok)
			}
			if c.want && state.Repeated(id) != (name == "repeated") {
				t.Errorf("%s, from %s: repeated is %v", name, source, state.Repeated(id))
			}
			if state.Out() == 0 && len(state.attempts) > 0 {
				t.Errorf("%s, from %s: the attempt outlives its batch", name, source)
			}
		}
	}
}
