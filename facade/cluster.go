package facade

import (
	"context"
	"errors"
	"net/http"

	"dms/mapping/dms"
	"dms/monitor/cluster"
)

// Cluster has the operations on the JetStream cluster.
type Cluster interface {
	// Cluster asks all nodes. It also answers when most of them are down.
	Cluster(context.Context) (cluster.State, error)
	// RemoveMember removes a member that is lost for good. The other members then store what it
	// had. If that is not possible, the error wraps cluster.ErrNoMember or cluster.ErrNotNow.
	RemoveMember(ctx context.Context, name string) error
	// RetireMember has a member that runs leave the cluster, when the others have what it stores. Its
	// errors are those of RemoveMember.
	RetireMember(ctx context.Context, name string) error
}

func (a *API) showCluster(c *call) error {
	s, err := a.o.Cluster.Cluster(c.ctx())
	if err != nil {
		return dms.Wrap(dms.Unavailable, err)
	}
	return c.encode(http.StatusOK, s)
}

func (a *API) removeMember(c *call) error {
	return c.changeMember(a.o.Cluster.RemoveMember)
}

func (a *API) retireMember(c *call) error {
	return c.changeMember(a.o.Cluster.RetireMember)
}

func (c *call) changeMember(change func(context.Context, string) error) error {
	eventOf(c.ctx()).object.Member = c.item
	err := change(c.ctx(), c.item)
	switch {
	case errors.Is(err, cluster.ErrNoMember):
		return &dms.Error{Code: dms.NoSuchRoute, Message: "the cluster has no node with this name", Err: err}
	case errors.Is(err, cluster.ErrNotNow):
		return dms.Errorf(dms.BadParameters, "%s", err)
	case err != nil:
		return dms.Wrap(dms.Unavailable, err)
	}
	return c.done()
}
