package main

import (
	"testing"

	"dms/monitor/cluster"
)

func TestTheLineOfANodeTellsItsZoneAndHowFarItHasLeft(t *testing.T) {
	for want, n := range map[string]cluster.Node{
		"":                                      {Members: []cluster.Member{{Groups: 13}}},
		"keys differ from b, c":                 {KeysDiffer: []string{"b", "c"}},
		"draining":                              {Why: "draining"},
		"zone a; retiring: 12 replicas to move": {Members: []cluster.Member{{Groups: 13, Zone: "a", Leaving: true}}},
	} {
		if got := remarks(n); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
