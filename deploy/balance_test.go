package deploy

import (
	"testing"

	"dms/monitor/cluster"
)

func TestMembersGiveAwayReplicasUntilAllHaveNearlyAsMany(t *testing.T) {
	for _, c := range []struct {
		name  string
		has   []int
		gives int // what the fullest gives away in the end
	}{
		{"a member was added", []int{23, 23, 23, 1}, 16},
		{"only the new one is below its share", []int{19, 19, 19, 13}, 4},
		{"one more than the others", []int{18, 17, 18, 17}, 0},
		{"a tenth more than the others", []int{1050, 1000, 950, 1000}, 0},
		{"the new one of many has too few", []int{1050, 1050, 1050, 1050, 600}, 360},
		{"nobody", nil, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			members := make([]cluster.Member, len(c.has))
			for i, groups := range c.has {
				members[i] = cluster.Member{Name: string(rune('a' + i)), Groups: groups}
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
