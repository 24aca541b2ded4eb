//go:build durability

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dms/e2e"
	"dms/e2e/cluster"
	"dms/e2e/history"
	"dms/e2e/workload"
	"dms/mapping/domain"
	"dms/mapping/schema"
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

// All nodes of a release end, and this version starts on their data.
func TestTheClusterOfAReleaseIsOpenedWhole(t *testing.T) {
	t.Parallel()
	for name, before := range released {
		for how, end := range map[string]func(context.Context, *cluster.Cluster) error{"stop": stopAll, "kill": killAll} {
			t.Run(name+"/"+how, func(t *testing.T) {
				t.Parallel()
				o := cluster.Options{Binary: before, Folder: t.TempDir()}
				if name >= sqsRelease {
					o.Settings = map[string]any{"queues": map[string]any{"sleep_after": "2s"}}
				}
				c := startClusterWith(t, o)
				user := customerAt(t, c, 0)
				id := user.create("/queues", `{"name":"emptied"}`)
				emptied := "/queues/" + id
				readers := user.group(emptied, "readers")
				user.expect(false, readers+"/messages"+usual) // gives the queue a stream
				if name == lastRelease && how == "kill" {     // a message delays hibernation by two minutes
					user.send(emptied, "", "before")
					user.call(nil, "POST", emptied+"/purge", `{"source":"queue"}`)
				}
				e, url := newClusterEstate(t, c)
				if name >= sqsRelease {
					awaitHibernation(t, o.Folder, id)
				}

				restartWith(t, c, present, end)
				user = customerAt(t, c, 0)
				e.check(user)
				e.finish(user, url)
				user.send(emptied, "", "after")
				user.expect(false, readers+"/messages"+usual, "after")
			})
		}
	}
}

// awaitHibernation waits until no node has a stream of the queue.
func awaitHibernation(t *testing.T, folder, queue string) {
	t.Helper()
	must(t, await(t.Context(), 2*time.Minute+2*waitLimit, func() error { // includes the deduplication window
		all, err := filepath.Glob(filepath.Join(folder, "n?/*/*/jetstream/*/streams/q_*"))
		if err != nil || len(all) == 0 {
			t.Fatalf("found no streams of any queue: %v", err)
		}
		if slices.ContainsFunc(all, func(path string) bool { return strings.Contains(path, schema.StreamName(domain.QueueID(queue))) }) {
			return errors.New("the queue still has a stream")
		}
		return nil
	}))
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

// The nodes of the last release are replaced under load, and then all of them are rolled back. A cluster that an earlier release
// has created still has an older data format.
func TestNodesOfAReleaseAreReplacedUnderLoad(t *testing.T) {
	t.Parallel()
	for name, creator := range released {
		if name != firstRelease && name != deliveryRelease && name != lastRelease {
			continue
		}
		t.Run("created with "+name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, creator, nil)
			if name != lastRelease {
				restartWith(t, c, released[lastRelease], stopAll)
			}
			replaceNodes(t, c, released[lastRelease])
		})
	}
}

const (
	load   = 40              // messages a second
	settle = 5 * time.Second // until nothing is to be seen of a restart
)

func replaceNodes(t *testing.T, c *cluster.Cluster, before string) {
	e, url := newClusterEstate(t, c)
	own := c.Projects[0]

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
	}{{0, present}, {1, present}, {2, present}, {0, before}, {1, before}, {2, before}} {
		from := w.Now()
		if err := c.Replace(t.Context(), step.node, step.build); err != nil {
			t.Fatal(err)
		}
		windows = append(windows, history.Window{Name: fmt.Sprint("replace n", step.node+1), Start: from, End: w.Now() + settle})
		e.check(customerAt(t, c, step.node))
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
	e.finish(customerAt(t, c, 0), url)
	var kept map[string]any
	operator().call(&kept, "GET", fmt.Sprintf("/%s", made["id"]), "")
	if all := differences("project", made, kept); len(all) > 0 {
		t.Error(all)
	}
}
