package accounts_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/deploy/engine/enginetest"
	"dms/tenancy"
	"dms/tenancy/accounts"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

func TestDeleteRemovesTheDataAndARecreatedProjectIsEmpty(t *testing.T) {
	p, _ := filled(t, cluster, "hello")
	a := cluster.Accounts()
	other := cluster.ConnVia(t, 1, p.ID)
	if err := a.Delete(t.Context(), p.ID); err != nil {
		t.Fatalf("delete: %v", err)
	}
	account, err := a.ID(p.ID)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range cluster.Servers() {
		info, err := m.Jsz(&server.JSzOptions{Account: account})
		if err != nil {
			t.Fatalf("%s: %v", m.Name(), err)
		}
		for _, d := range info.AccountDetails {
			if len(d.Streams) > 0 {
				t.Errorf("%s still has %d streams of the account", m.Name(), len(d.Streams))
			}
		}
	}
	if exists, err := a.Exists(t.Context(), p.ID); err != nil || exists {
		t.Errorf("exists: got %v, %v, want false", exists, err)
	}
	if _, err := a.Connect(t.Context(), p.ID); !errors.Is(err, tenancy.ErrNoProject) {
		t.Errorf("connect: got error %v, want %v", err, tenancy.ErrNoProject)
	}
	enginetest.Wait(t, func() string {
		if !other.IsClosed() {
			return "a connection of another node is not closed"
		}
		return ""
	})
	if err := a.Delete(t.Context(), p.ID); err != nil {
		t.Errorf("delete again: %v", err)
	}
	js := stream(t, cluster.Conn(t, p.ID))
	for name := range js.StreamNames(t.Context()).Name() {
		t.Errorf("the recreated project has the stream %s", name)
	}
	if _, err := js.CreateStream(t.Context(), queue()); err != nil {
		t.Errorf("create stream in the recreated project: %v", err)
	}
	if got, err := stored(t.Context(), js); err != nil || len(got) > 0 {
		t.Errorf("recreated queue holds %q, %v, want nothing", got, err)
	}
}

func TestADeletionSeesTheStreamsThatAreLeft(t *testing.T) {
	p, _ := filled(t, cluster, "hello")
	see := func(want int) {
		t.Helper()
		enginetest.Wait(t, func() string {
			if left, err := cluster.Accounts().Streams(t.Context(), p.ID); err != nil || left != want {
				return fmt.Sprintf("%d replicas of streams are seen, want %d: %v", left, want, err)
			}
			return ""
		})
	}
	see(3)
	if err := cluster.Accounts().Delete(t.Context(), p.ID); err != nil {
		t.Fatal(err)
	}
	see(0)
}

func TestDeleteWaitsForANodeThatIsDown(t *testing.T) {
	t.Parallel()
	c := enginetest.Start(t)
	p, _ := filled(t, c, "hello")
	c.WaitReady(t)
	a := c.Accounts()
	c.Kill(2)
	if err := a.Delete(t.Context(), p.ID); !errors.Is(err, accounts.ErrUnavailable) {
		t.Errorf("delete with a member down: got error %v, want %v", err, accounts.ErrUnavailable)
	}
	c.Restart(t, 2)
	enginetest.Wait(t, func() string {
		if err := a.Delete(t.Context(), p.ID); err != nil {
			return err.Error()
		}
		return ""
	})
	for i := range 3 {
		if exists, err := c.AccountsVia(i).Exists(t.Context(), p.ID); err != nil || exists {
			t.Errorf("exists through member %d: got %v, %v, want false", i, exists, err)
		}
	}
	js := stream(t, c.ConnVia(t, 2, p.ID))
	for name := range js.StreamNames(t.Context()).Name() {
		t.Error(fmt.Errorf("the recreated project has the stream %s", name))
	}
}

// Streams may still be asked for when their project is deleted. A member that asked the others for its account would hold
// up the streams of all projects meanwhile.
func TestNobodyIsAskedForADeletedProject(t *testing.T) {
	system, err := cluster.Local().SystemConn(0)
	if err != nil {
		t.Fatal(err)
	}
	defer system.Close()
	questions, err := system.SubscribeSync("$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP")
	if err != nil {
		t.Fatal(err)
	}
	deleted := make(map[string]bool)
	var work sync.WaitGroup
	for range 6 {
		p := enginetest.NewProject()
		p.Limits.Queues = 400
		cluster.Provision(t, p)
		account, err := cluster.Accounts().ID(p.ID)
		if err != nil {
			t.Fatal(err)
		}
		deleted[account] = true
		nc := cluster.Conn(t, p.ID)
		work.Go(func() {
			for i := range 100 {
				c := queue()
				c.Name, c.Subjects = fmt.Sprint("q_", i), []string{fmt.Sprintf("q.%d", i)}
				request, err := json.Marshal(c)
				if err == nil {
					err = nc.PublishRequest("$JS.API.STREAM.CREATE."+c.Name, nc.NewInbox(), request)
				}
				if err != nil {
					t.Error(err)
				}
			}
			if err := nc.Flush(); err != nil {
				t.Error(err)
			}
			for cluster.Accounts().Delete(t.Context(), p.ID) != nil && t.Context().Err() == nil {
				continue // streams were made meanwhile
			}
		})
	}
	work.Wait()
	// The cluster decides one after the other, so this comes after all that was asked for before.
	other := stream(t, cluster.Conn(t, enginetest.NewProject().ID))
	enginetest.Wait(t, func() string {
		if _, err := other.CreateStream(t.Context(), queue()); err != nil {
			return err.Error()
		}
		return ""
	})
	for {
		m, err := questions.NextMsg(100 * time.Millisecond)
		if errors.Is(err, nats.ErrTimeout) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		if account := strings.Split(m.Subject, ".")[3]; deleted[account] && strings.HasPrefix(m.Reply, "$SYS.") {
			t.Errorf("a member asks the others for the account %s", account)
		}
	}
}

// nats-server rejects a change whose token is not newer than the last one, and compares whole seconds.
func TestAProjectIsChangedDeletedAndRecreatedWhateverTheClocksShow(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{0, 5 * time.Second, 365 * 24 * time.Hour} {
		p, a := enginetest.NewProject(), cluster.Accounts()
		must := func(step string, err error) {
			t.Helper()
			if err != nil {
				t.Fatalf("%s after a node whose clock is %v ahead: %v", step, ahead, err)
			}
		}
		must("create", a.ProvisionAt(t.Context(), p, time.Now().Add(ahead)))
		p.Limits.StoredBytes *= 2
		must("change", a.Provision(t.Context(), p))
		for range 2 {
			must("delete", a.Delete(t.Context(), p.ID))
			if exists, err := a.Exists(t.Context(), p.ID); exists || err != nil {
				t.Fatalf("the deleted account exists: %t, %v", exists, err)
			}
			must("recreate", a.Provision(t.Context(), p))
			nc, err := a.Connect(t.Context(), p.ID)
			must("connect", err)
			nc.Close()
		}
	}
}
