//go:build durability

package upgrade

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/e2e/history"
	"dms/e2e/workload"
)

func TestTheDataOfAReleaseIsOpenedWhole(t *testing.T) {
	t.Parallel()
	for name, before := range released {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			folder := t.TempDir()
			p := startDev(t, before, folder)
			project := p.Env.Projects[0]
			e := newEstate(newCustomer(t, p.Env.Endpoint, project.ID, project.Token), p.Env.Endpoint, project.AccessKey, project.SecretKey)
			if err := p.Stop(t.Context()); err != nil {
				t.Fatal(err)
			}
			p = startDev(t, present, folder)
			c := newCustomer(t, p.Env.Endpoint, project.ID, p.Env.Projects[0].Token)
			e.check(c)
			e.finish(c, p.Env.Endpoint)
		})
	}
}

func startDev(t *testing.T, build, folder string) *e2e.Process {
	t.Helper()
	p, err := e2e.Start(t.Context(), build, folder)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), stopLimit)
		defer cancel()
		if err := p.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	return p
}

// Nodes are replaced one after the other while clients work, and one of them once more by
// the old build, as somebody does who has second thoughts.
func TestNodesOfAReleaseAreReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	for name, before := range released {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			replaceNodes(t, before, name != firstRelease)
		})
	}
}

const (
	load   = 40              // messages a second
	settle = 5 * time.Second // until nothing is to be seen of a restart
)

// replaceNodes replaces the nodes of an earlier build. back says that one may go back to it in the end, too.
func replaceNodes(t *testing.T, before string, back bool) {
	c := startCluster(t, before, nil)
	url, own := "http://"+c.Nodes[0].Address, c.Projects[0]
	e := newEstate(newCustomer(t, url, own.ID, own.Token), url, own.Key, c.Secret)

	// Each call rereads the description, because a later build's responses have more fields.
	operator := func() customer {
		o := newCustomer(t, url, own.ID, own.Token)
		o.base = "/admin/v1/projects"
		return o
	}
	var made map[string]any
	operator().call(&made, "POST", "", `{"name":"made by hand","limits":{"queues":7}}`)

	plan := workload.Usual(1, load)
	plan.Never, plan.Late = 0, 0 // which would have to be waited for
	plan.Failed = 0              // of which only the earlier build knows, and forgets it with its nodes
	w, err := workload.New(plan, filepath.Join(t.TempDir(), "history.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for i, n := range c.Nodes {
		w.Place(i, "http://"+n.Address)
	}
	for i := range 2 {
		w.Admit(c.Projects[i+1].ID, c.Projects[i+1].Token, fmt.Sprintf("tenant%d-marked", i+1))
	}
	if err := w.SetUp(t.Context()); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	clients.Go(func() { w.Load(ctx) })
	var windows []history.Window
	for _, step := range []struct {
		node  int
		build string
		look  int // a node of the earlier build, as long as there is one: it alone serves groups
	}{{0, present, 1}, {1, present, 2}, {0, before, 0}, {2, present, 0}, {0, present, 0}} {
		from := w.Now()
		if err := c.Replace(t.Context(), step.node, step.build); err != nil {
			t.Fatal(err)
		}
		windows = append(windows, history.Window{Name: fmt.Sprint("replace n", step.node+1), Start: from, End: w.Now() + settle})
		e.check(newCustomer(t, "http://"+c.Nodes[step.look].Address, own.ID, own.Token))
	}
	cancel()
	clients.Wait()
	out, err := w.Finish(t.Context(), windows)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%v", out)
	if !out.OK() {
		t.Error("the history is not that of a correct service")
	}
	e.finish(newCustomer(t, url, own.ID, own.Token), url)
	goBack(t, c, before, back)
	var kept map[string]any
	operator().call(&kept, "GET", fmt.Sprintf("/%s", made["id"]), "")
	if all := differences("project", made, kept); len(all) > 0 {
		t.Error(all)
	}
}

// goBack runs the old build on a node after all have changed over. It must refuse to start if it would misread what they store.
func goBack(t *testing.T, c *cluster.Cluster, before string, allowed bool) {
	t.Helper()
	if err := c.Nodes[0].Process.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.Replace(t.Context(), 0, before); (err == nil) != allowed {
		t.Errorf("the old build starts: %v", err)
	}
	if err := c.Replace(t.Context(), 0, present); err != nil {
		t.Fatal(err)
	}
}
