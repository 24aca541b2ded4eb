package accounts_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy/accounts"
)

// A link to nowhere lies where one member would keep the project's data, so that the member
// has the account and refuses to store for it.
func TestAProjectIsSettledWhenNoMemberRefusesToStoreForIt(t *testing.T) {
	t.Parallel()
	a, p := cluster.Accounts(), enginetest.NewProject()
	id, err := a.ID(p.ID)
	if err != nil {
		t.Fatal(err)
	}
	about, err := cluster.Servers()[2].Varz()
	if err != nil {
		t.Fatal(err)
	}
	obstacle := filepath.Join(about.JetStream.Config.StoreDir, id)
	if err := os.Symlink("nowhere/at/all", obstacle); err != nil {
		t.Fatal(err)
	}
	cluster.Provision(t, p)
	short, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := a.Settle(short, p.ID); !errors.Is(err, accounts.ErrUnavailable) {
		t.Errorf("with a member that refuses: got error %v, want %v", err, accounts.ErrUnavailable)
	}
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	// The member does not try again by itself; it is told the account anew.
	if err := a.Settle(t.Context(), p.ID); err != nil {
		t.Fatalf("once it can store: %v", err)
	}
	js := stream(t, cluster.Conn(t, p.ID))
	if _, err := js.CreateStream(t.Context(), queue()); err != nil {
		t.Fatal(err)
	}
	enginetest.Wait(t, func() string {
		s, err := js.Stream(t.Context(), queue().Name)
		if err != nil {
			return err.Error()
		}
		for _, r := range s.CachedInfo().Cluster.Replicas {
			if !r.Current {
				return r.Name + " has no replica yet"
			}
		}
		return ""
	})
}
