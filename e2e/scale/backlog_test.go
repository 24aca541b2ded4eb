package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dms/mapping/domain"
)

func TestBacklogChecksFindDamage(t *testing.T) {
	for _, size := range []bodySize{minBody, 9, 100, maxBody} {
		body := func(queue int, batch string, left int) string {
			return string(size.append(nil, queue, strings.Repeat(batch, keyWidth), left))
		}
		for left := range domain.MaxBulkSend {
			text := body(1, "A", left)
			if _, got, err := size.parse(1, text); err != nil || got != left || len(text) != int(size) {
				t.Fatalf("size %d: %q for %d is read as %d: %v", size, text, left, got, err)
			}
		}
		first, last := peeked{5, body(1, "A", 1)}, body(1, "A", 0)
		if err := checkPage(size, 1, 5, []peeked{first, {6, last}, {7, body(1, "B", 9)}}); err != nil {
			t.Errorf("size %d: %v", size, err)
		}
		damaged := map[string]peeked{
			"a gap":            {7, last},
			"a duplicate":      {6, first.Body},
			"a partial batch":  {6, body(1, "B", 0)},
			"a foreign body":   {6, body(2, "A", 0)},
			"a truncated body": {6, last[:size-1]},
			"an empty body":    {6, ""},
		}
		for i := range last {
			damaged[fmt.Sprint("a flipped bit in byte ", i)] = peeked{6, last[:i] + string([]byte{last[i] ^ 1}) + last[i+1:]}
		}
		for name, second := range damaged {
			if checkPage(size, 1, 5, []peeked{first, second}) == nil {
				t.Errorf("size %d: %s was accepted", size, name)
			}
		}
	}
}

func TestTheDrainIsCompleteOnlyWithEveryMessage(t *testing.T) {
	l := newLedger(1, 130)
	for seq := 130; seq > 1; seq-- {
		if complete, err := l.add([]int{seq, seq}); complete || err != nil {
			t.Fatalf("without the first message: complete: %t, %v", complete, err)
		}
	}
	if _, err := l.add([]int{131}); err == nil {
		t.Error("a message that was never sent was accepted")
	}
	if complete, err := l.add([]int{1}); !complete || err != nil || l.repeated != 129 || len(l.tenths) != 11 {
		t.Errorf("complete: %t, %v: %v", complete, err, l)
	}
}

func TestBacklogCountsOnlyConfirmedSends(t *testing.T) {
	const stored, failed = `{"error":null,"error_code":null,"state":0}`, `{"error":"full: \"state\":0","error_code":1,"state":1}`
	for outcomes, want := range map[string]string{
		stored + "," + stored: "<nil>",
		stored + "," + failed: `full: "state":0`,
		stored:                "the response confirms 1 of 2 messages",
	} {
		if got := fmt.Sprint(checkStored([]byte(`{"messages":[`+outcomes+`]}`), 2)); got != want {
			t.Errorf("%s: got %s, want %s", outcomes, got, want)
		}
	}
}

func TestBacklogRejectsAnImpossibleRun(t *testing.T) {
	for want, o := range map[string]options{
		"lower MESSAGES":        {backlog: 1 << 45, body: 100, phases: defaultPhases},
		"-body is 7":            {backlog: 1, body: 7, phases: defaultPhases},
		"-body is 1025":         {backlog: 1, body: 1025, phases: defaultPhases},
		`unknown phase "crush"`: {backlog: 1, body: 100, phases: "fill,crush"},
		"each empty the queues": {backlog: 1, body: 100, phases: allPhases},
		`lacks "fill"`:          {backlog: 1, body: 100, phases: "crash"},
	} {
		o.queues, o.sample, o.folder = 1, 1, t.TempDir()
		if err := measureBacklog(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestBacklogRunsTheChosenPhases(t *testing.T) {
	for _, c := range []struct {
		phases, lastDone string
		want             []string
	}{
		{"fill,crash", "", []string{"create queues", "100: fill", "100: kill -9 all nodes"}},
		{"purge,fill,tenth", "", []string{"create queues", "10: fill", "100: fill", "purge"}},
		{"fill,consume", "10: fill", []string{"100: fill", "100: consume cold", "100: consume warm", "100: consume a short queue"}},
		{defaultPhases, "100: consume a short queue", []string{"100: rebuild one disk", "purge"}},
		{"fill,drain", "100: fill", []string{"drain"}},
		{defaultPhases, "purge", nil},
	} {
		r := &backlogRun{o: options{backlog: 100}, state: &backlogState{}}
		if c.lastDone != "" {
			r.state.Results = []phaseResult{{Name: "create queues"}, {Name: c.lastDone}}
		}
		chosen, err := parsePhases(c.phases)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range r.remainingPhases(chosen) {
			got = append(got, p.name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s after %q: got %q, want %q", c.phases, c.lastDone, got, c.want)
		}
	}
}

func TestBacklogRemembersAnExceededBudget(t *testing.T) {
	o := options{backlog: 100, folder: t.TempDir()}
	s, err := loadState(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Results = []phaseResult{{Name: "fill", Peaks: []int64{900, 1025}, Budget: 1024}}
	if err := s.save(); err != nil {
		t.Fatal(err)
	}
	if s, err = loadState(o); err != nil || s.report() == nil {
		t.Errorf("the resumed run does not fail: %+v, %v", s, err)
	}
	o.backlog++
	if _, err := loadState(o); err == nil {
		t.Error("resumed with another number of messages")
	}
}
