package membership

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"dms/deploy/disk"
	"dms/deploy/internal/noderpc"
)

func TestSendsAreRefusedWhenTheRestWouldBeNoQuorum(t *testing.T) {
	now := time.Now()
	said := func(full ...bool) map[string]heard {
		m := make(map[string]heard)
		for i, f := range full {
			m[fmt.Sprint("n", i)] = heard{at: now.Add(-time.Second), full: f}
		}
		return m
	}
	for _, c := range []struct {
		heard map[string]heard
		full  bool
	}{
		{nil, false},
		{said(false), false},
		{said(false, false, false), false},
		{said(true, false, false), false},
		{said(true, false), true}, // the third is silent
		{said(true, true, false), true},
		{said(true, true, true), true},
		{said(true, true, false, false), true}, // the fourth has left the cluster
	} {
		p := &Tracker{o: TrackerOptions{Nodes: &noderpc.Endpoint{Members: noderpc.Fixed{"n0", "n1", "n2"}}}, heard: c.heard}
		if err := p.others(now); (err != nil) != c.full {
			t.Errorf("%+v: %v, want full %v", c.heard, err, c.full)
		}
		if err := p.others(now.Add(2 * recently)); err != nil {
			t.Errorf("what was said long ago is believed: %v", err)
		}
	}
}

func TestOneProcessAsksItsOwnDisk(t *testing.T) {
	w, err := disk.Open(disk.Options{
		Dir: t.TempDir(), KeepFree: 100, Reserve: -1, Every: time.Hour,
		Look: func() (disk.Space, error) { return disk.Space{Total: 1000, Free: 1}, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	p := NewTracker(TrackerOptions{Nodes: &noderpc.Endpoint{Members: noderpc.Fixed{"n0"}}, DiskFull: w.Full})
	if err := p.Room(); !errors.Is(err, disk.ErrFull) {
		t.Errorf("a full disk has room: %v", err)
	}
}
