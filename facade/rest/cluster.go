package rest

import (
	"context"
	"errors"
	"net/http"

	"dms/facade/middleware"
	"dms/monitor/cluster"
	"dms/tenancy/base/errcode"
)

func (a *Adapter) showCluster(c *middleware.Call) error {
	s, err := a.Cluster.Cluster(c.Context())
	if err != nil {
		return errcode.Wrap(errcode.Unavailable, err)
	}
	return c.JSON(http.StatusOK, s)
}

func (a *Adapter) removeMember(c *middleware.Call) error {
	return changeMember(c, a.Cluster.RemoveMember)
}

func (a *Adapter) retireMember(c *middleware.Call) error {
	return changeMember(c, a.Cluster.RetireMember)
}

func changeMember(c *middleware.Call, change func(context.Context, string) error) error {
	c.Info.Object.Member = c.Item
	err := change(c.Context(), c.Item)
	switch {
	case errors.Is(err, cluster.ErrNoMember):
		return &errcode.Error{Code: errcode.NoSuchRoute, Message: "the cluster has no node with this name", Err: err}
	case errors.Is(err, cluster.ErrNotNow):
		return errcode.Errorf(errcode.BadParameters, "%s", err)
	case err != nil:
		return errcode.Wrap(errcode.Unavailable, err)
	}
	return c.NoContent()
}
