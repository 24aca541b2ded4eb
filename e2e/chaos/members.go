package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"dms/e2e"
)

// replaceMember loses the victim for good, and puts a node of another name in its place
// as operators are told to.
func replaceMember(ctx context.Context, f *field) error {
	c, n := f.cluster, f.victim
	lost := n.name
	if err := errors.Join(n.kill(), os.RemoveAll(n.data())); err != nil {
		return err
	}
	c.replaced++
	n.name = fmt.Sprintf("n%d", size+c.replaced)
	if err := c.configure(n); err != nil {
		return err
	}
	begin := time.Now()
	if err := f.back(ctx, n); err != nil {
		return err
	}
	served := time.Since(begin)
	if err := c.forget(ctx, lost); err != nil {
		return err
	}
	f.note("%s took the place of %s: it served after %.1fs, and %s was forgotten after %.1fs", n.name, lost, served.Seconds(), lost, time.Since(begin).Seconds())
	if err := f.tellOthers(ctx, n); err != nil {
		return err
	}
	if err := c.awaitThreeCopies(ctx); err != nil {
		return err
	}
	f.note("all had three copies after %.1fs", time.Since(begin).Seconds())
	return nil
}

// awaitThreeCopies waits until the cluster says that it can lose a node. A new one is ready before it has been given any replica.
func (c *cluster) awaitThreeCopies(ctx context.Context) error {
	token, err := c.signIn(ctx, c.operator)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	return await(ctx, "three copies of everything", func() error {
		a, err := e2e.NewClient(c.nodes[0].url(), token, probes).Do(ctx, http.MethodGet, "/admin/v1/cluster", "")
		if err != nil {
			return err
		}
		var state struct {
			CanLose int    `json:"can_lose"`
			Verdict string `json:"verdict"`
		}
		if err := json.Unmarshal(a.Body, &state); err != nil || state.CanLose == 0 {
			return errors.Join(fmt.Errorf("%d %s", a.Status, state.Verdict), err)
		}
		return nil
	})
}

// tellOthers restarts the others with the new name of a node.
func (f *field) tellOthers(ctx context.Context, n *node) error {
	for _, o := range f.others(n) {
		if err := f.cluster.configure(o); err != nil {
			return err
		}
		if err := o.stop(ctx); err != nil {
			f.complain("stop of %s: %.600v", o.name, err)
		}
		if err := f.back(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// leaveAndCome has the victim leave the cluster, and puts a node of another name in its place.
func leaveAndCome(ctx context.Context, f *field) error {
	if err := f.retireVictim(ctx); err != nil {
		return err
	}
	if err := f.back(ctx, f.victim); err != nil {
		return err
	}
	return f.tellOthers(ctx, f.victim)
}

// comesWithin is how long a new node takes to join, and to get its first replicas.
const comesWithin = 20 * time.Second

// comeWhileOneDies is leaveAndCome, and another node is killed while the new one joins or replicas move to it.
func comeWhileOneDies(ctx context.Context, f *field) error {
	if err := f.retireVictim(ctx); err != nil {
		return err
	}
	if err := f.victim.start(); err != nil {
		return err
	}
	f.hold(ctx, 0, comesWithin)
	others := f.others(f.victim)
	if err := f.kill(ctx, others[f.rng.IntN(len(others))]); err != nil {
		return err
	}
	return f.tellOthers(ctx, f.victim)
}

// retireVictim has the victim leave the cluster, and makes a new node of it, which does not run yet.
func (f *field) retireVictim(ctx context.Context) error {
	c, n := f.cluster, f.victim
	token, err := c.signIn(ctx, c.operator)
	if err != nil {
		return err
	}
	begin := time.Now()
	within, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	err = await(within, n.name+" to be told to leave", func() error {
		a, err := e2e.NewClient(f.others(n)[0].url(), token, probes).Do(within, http.MethodPost, "/admin/v1/cluster/members/"+n.name+"/retire", "")
		if err == nil && a.Status != http.StatusNoContent {
			err = fmt.Errorf("retire %s: %v", n.name, a)
		}
		return err
	})
	if err != nil {
		return err
	}
	select {
	case <-n.process().Exited():
	case <-within.Done():
		return fmt.Errorf("%s has not left after %v", n.name, leaveLimit)
	}
	left := time.Since(begin)
	if err := errors.Join(n.kill(), os.RemoveAll(n.data())); err != nil {
		return err
	}
	before := n.name
	c.replaced++
	n.name = fmt.Sprintf("n%d", size+c.replaced)
	f.note("%s left within %.1fs, and %s comes", before, left.Seconds(), n.name)
	return c.configure(n)
}

// leaveLimit is how long a node may take to leave, or another to get its replicas.
const leaveLimit = 3 * time.Minute

// forget removes a member that is gone, as soon as that leaves enough.
func (c *cluster) forget(ctx context.Context, name string) error {
	token, err := c.signIn(ctx, c.operator)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	asked := 0
	return await(ctx, "a lost member to be forgotten", func() error {
		asked++
		call, end := context.WithTimeout(ctx, callLimit)
		defer end()
		a, err := e2e.NewClient(c.nodes[asked%size].url(), token, probes).Do(call, http.MethodDelete, "/admin/v1/cluster/members/"+name, "")
		if err == nil && a.Status != http.StatusNoContent && a.Status != http.StatusNotFound {
			err = fmt.Errorf("remove %s: %v", name, a)
		}
		return err
	})
}
