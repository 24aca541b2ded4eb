package rest

import (
	"net/http"

	"dms/facade/api"
	"dms/facade/middleware"
)

func (a *Adapter) shareQueue(c *middleware.Call, req api.Share) error {
	result, err := a.svc.Share(c, req)
	if err != nil {
		return err
	}
	return a.writeSharing(c, result)
}

func (a *Adapter) unshareQueue(c *middleware.Call, req api.Unshare) error {
	result, err := a.svc.Unshare(c, req)
	if err != nil {
		return err
	}
	return a.writeSharing(c, result)
}

// writeSharing writes empty lists instead of null.
func (a *Adapter) writeSharing(c *middleware.Call, r api.SharingResult) error {
	r.Actions = append([]string{}, r.Actions...)
	r.Statements = append([]string{}, r.Statements...)
	r.Remaining = append([]string{}, r.Remaining...)
	r.Subscriptions = append([]api.EndedSubscription{}, r.Subscriptions...)
	r.Warnings = convert(r.Warnings, func(text string) string { return a.svc.MaskARNs(c, text) })
	return c.JSON(http.StatusOK, r)
}
