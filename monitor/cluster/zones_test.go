package cluster

import (
	"errors"
	"strings"
	"testing"
)

// inZones makes a cluster with a node for each letter, which is its zone. The nodes are named 0, 1 and so on.
func inZones(zones string, silent ...string) State {
	var nodes []Node
	names := silent
	for i, zone := range strings.Split(zones, "") {
		name := string(rune('0' + i))
		names, nodes = append(names, name), append(nodes, node(name, "0", func(m *Member) { m.Zone = zone }))
	}
	return Sum(names, nodes, false)
}

func TestThreeZonesStay(t *testing.T) {
	for zones, may := range map[string]bool{"abca": true, "abcd": true, "aabbc": false, "aaabc": false, "abcab": true} {
		last := string(rune('0' + len(zones) - 1))
		for what, err := range map[string]error{
			"retire": inZones(zones).MayRetire(last),
			"remove": inZones(zones[:len(zones)-1], last).MayRemove(last),
		} {
			if (err == nil) != may || err != nil && (!errors.Is(err, ErrNotNow) || !strings.Contains(err.Error(), "too few zones (2,")) {
				t.Errorf("%s the last of %s: %v, want %v", what, zones, err, may)
			}
		}
	}
}

func TestUnequalZonesAreNamed(t *testing.T) {
	for zones, want := range map[string]string{
		"abc": "", "abcabc": "", "abcd": "", "aabbccd": "",
		"aabbc": "(a has 2, b has 2, c has 1)", "aabcd": "(a has 2, b has 1, c has 1, d has 1)",
	} {
		if got := inZones(zones).Advice; (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", zones, got, want)
		}
	}
	if got := inZones("aabbc", "away").Advice; got != "" {
		t.Errorf("while a node is silent: %q", got)
	}
	if got := Sum([]string{"a"}, []Node{node("a", "a")}, false).Advice; got != "" {
		t.Errorf("without zones: %q", got)
	}
}
