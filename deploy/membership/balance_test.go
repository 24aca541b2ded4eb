package membership

import (
	"slices"
	"testing"

	"dms/deploy/engine"
	"dms/monitor/cluster"
)

func TestRebalancingEvensOutReplicaCounts(t *testing.T) {
	for _, c := range []struct {
		name  string
		has   []int
		gives int    // total replicas moved from the fullest member
		zones string // a letter for each member
	}{
		{"a member was added", []int{23, 23, 23, 1}, 16, ""},
		{"only the new one is below its share", []int{19, 19, 19, 13}, 4, ""},
		{"one more than the others", []int{18, 17, 18, 17}, 0, ""},
		{"a tenth more than the others", []int{1050, 1000, 950, 1000}, 0, ""},
		{"the new one of many has too few", []int{1050, 1050, 1050, 1050, 600}, 360, ""},
		{"nobody", nil, 0, ""},
		{"one of three zones has got a second member", []int{21, 21, 21, 1}, 10, "abca"},
		{"the only member of a zone has all", []int{11, 11, 11, 11, 21}, 0, "aabbc"},
		{"a fourth zone was added", []int{23, 23, 23, 1}, 16, "abcd"},
		{"a large zone has a replica of all streams", []int{101, 101, 101, 201, 201, 201}, 0, "aaabcd"},
		{"and has got another member", []int{101, 101, 101, 201, 201, 201, 1}, 75, "aaabcda"},
	} {
		t.Run(c.name, func(t *testing.T) {
			members := make([]cluster.Member, len(c.has))
			for i, groups := range c.has {
				members[i] = cluster.Member{Name: string(rune('a' + i)), Groups: groups}
				if c.zones != "" {
					members[i].Zone = c.zones[i : i+1]
				}
			}
			moved := 0
			for {
				fullest, emptiest, surplus := compare(cluster.State{Nodes: []cluster.Node{{Members: members}}})
				if surplus == 0 {
					break
				}
				if moved += surplus; moved > 10_000 {
					t.Fatalf("the members never have nearly as many: %v", members)
				}
				for i := range members {
					switch members[i].Name {
					case fullest:
						members[i].Groups -= surplus
					case emptiest:
						members[i].Groups += surplus
					}
				}
			}
			if moved != c.gives {
				t.Errorf("%d replicas are moved, want %d: %v", moved, c.gives, members)
			}
		})
	}
}

func TestRebalancingEvensOutBytes(t *testing.T) {
	for _, c := range []struct {
		name        string
		sizes, want []uint64
		less        int64
	}{
		{"half of the queues", []uint64{0, 0, 1, 1, 100, 100, 100, 100}, []uint64{100, 100, 1, 0}, 402},
		{"one that is nearly all stays", []uint64{1000, 0, 1, 2, 3}, []uint64{3, 2, 1, 0}, 1006},
		{"the other one stores more", []uint64{50, 40, 30, 20, 10}, []uint64{10, 20, 30, 40}, -5},
		{"fewer than move at once", []uint64{1, 5}, []uint64{5, 1}, 12},
	} {
		t.Run(c.name, func(t *testing.T) {
			var have []engine.Replica
			for _, size := range c.sizes {
				have = append(have, engine.Replica{Bytes: size})
			}
			putBestFirst(have, c.less)
			var got []uint64
			for _, r := range have[:len(c.want)] {
				got = append(got, r.Bytes)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%v go first, want %v", got, c.want)
			}
		})
	}
	have := []engine.Replica{{Led: true}, {}}
	if putBestFirst(have, 0); have[0].Led {
		t.Error("a replica that leads goes before one of the same size that does not")
	}
}
