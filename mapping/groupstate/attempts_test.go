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
		"repeated":  {func(s *State) { s.Repeat(id, 300); s.Tick(299, "") }, 0, true},
		"expired":   {func(s *State) { s.Repeat(id, 150); s.Tick(150, "") }, 0, false},
		"deleted":   {func(s *State) { s.Settle(id, 1) }, 0, false},
		"settled":   {func(s *State) { s.Settle(id, 1); s.Settle(id, 2) }, 0, false},
		"skipped":   {func(s *State) { s.Withdraw(1, Skipped); s.Withdraw(2, Skipped) }, 0, false},
		"extended":  {func(s *State) { s.Extend(id, 2, 200) }, 0, false},
		"released":  {func(s *State) { s.Fail(id, 1, 0, "") }, 0, false},
		"reset":     {func(s *State) { s.Begin(1, 1) }, 0, false},
	} {
		s := newPerMessage(t)
		s.Lease(attempt, id, 100, 200, s.Next(100, 2))
		c.change(s)
		for source, ops := range map[string][]Op{"memory": nil, "snapshot": s.Snapshot(), "journal": s.Unsaved()} {
			state := s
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
