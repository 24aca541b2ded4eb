package upgrade

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"dms/deploy/engine/enginetest"
	"dms/deploy/internal/noderpc"
	"dms/mapping/control"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/testkit"
)

// unknownMembers has a last known list, but cannot confirm it.
type unknownMembers struct{ noderpc.Fixed }

func (unknownMembers) Refresh(context.Context) error { return tenancy.ErrUnavailable }

func TestFormatsNeedEveryMemberByName(t *testing.T) {
	store, err := control.Open(t.Context(), enginetest.Start(t).Conn(t, accounts.Control))
	if err != nil {
		t.Fatal(err)
	}
	gate := func(name string, members noderpc.Members) *Gate {
		return &Gate{Nodes: &noderpc.Endpoint{Store: store, Name: name, Members: members, Log: slog.New(slog.DiscardHandler)}}
	}
	for _, name := range []string{"a", "b", "retired"} {
		stop, err := gate(name, nil).Serve()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(stop)
	}
	for _, f := range formats {
		if f.request != nil {
			continue // another package serves the topic
		}
		for name, members := range map[string]noderpc.Members{
			"a retired node responds in place of a member": noderpc.Fixed{"a", "b", "down"},
			"the members are unknown":                      unknownMembers{noderpc.Fixed{"a", "b"}},
		} {
			g := gate("a", members)
			err := g.Allow(t.Context(), f)
			if enabled, _ := g.Enabled(t.Context(), f); err == nil || enabled {
				t.Fatalf("format %d was allowed although %s", f.number, name)
			}
		}
		testkit.Eventually(t, func() (string, bool) {
			err := gate("a", noderpc.Fixed{"a", "b"}).Allow(t.Context(), f)
			return fmt.Sprint(err), err == nil
		})
	}
	if got, err := store.Format(t.Context()); got != Latest() {
		t.Errorf("got format %d, %v, want %d", got, err, Latest())
	}
}
