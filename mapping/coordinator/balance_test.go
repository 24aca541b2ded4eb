package coordinator

import (
	"testing"
	"time"
)

func TestOverloadedNodeHandsOverCoordinators(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		own    int
		others []int
		want   int
	}{
		{"alone", 100, nil, 0},
		{"as many as others", 40, []int{38, 45}, 0},
		{"few in all", 4, []int{0, 1}, 1},
		{"many more than a node that was restarted", 60, []int{55, 4}, 7},
	} {
		n := &Node{others: make(map[string]peerLoad)}
		for i, has := range c.others {
			n.others[string(rune('a'+i))] = peerLoad{queues: has, at: time.Now()}
		}
		n.others["down"] = peerLoad{at: time.Now().Add(-time.Hour)}
		if got := n.excessCoordinators(c.own); got != c.want {
			t.Errorf("%s: of %d queues it hands over %d, want %d", c.name, c.own, got, c.want)
		}
	}
}
