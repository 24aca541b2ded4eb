package main

import (
	"strings"
	"testing"
)

func TestBacklogChecksFindDamage(t *testing.T) {
	body := func(queue int, batch string, left int) string { return string(appendBody(nil, queue, batch, left)) }
	first := peeked{5, body(1, "a", 1)}
	if err := checkPage(1, 5, []peeked{first, {6, body(1, "a", 0)}, {7, body(1, "b", 9)}}); err != nil {
		t.Error(err)
	}
	for name, second := range map[string]peeked{
		"a gap":           {7, body(1, "a", 0)},
		"a duplicate":     {6, first.Body},
		"a partial batch": {6, body(1, "b", 0)},
		"a foreign body":  {6, body(2, "a", 0)},
		"a corrupt body":  {6, body(1, "a", 0)[:bodySize-1] + "x"},
	} {
		if checkPage(1, 5, []peeked{first, second}) == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func TestBacklogNeedsEnoughDisk(t *testing.T) {
	err := measureBacklog(t.Context(), options{backlog: 1 << 45, queues: 1, sample: 1, folder: t.TempDir()})
	if err == nil || !strings.Contains(err.Error(), "lower MESSAGES") {
		t.Errorf("got %v", err)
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
