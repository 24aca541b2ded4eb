package rest

import (
	"net/http"
	"net/netip"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/facade/service"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy"
)

func (a *Adapter) testPolicy(c *middleware.Call, req api.PolicyTest) error {
	test, err := parsePolicyTest(req)
	if err != nil {
		return err
	}
	v, err := a.svc.TestPolicy(c, test)
	if err != nil {
		return err
	}
	steps := convert(v.Steps, func(s policy.Step) api.PolicyStatement {
		item := api.PolicyStatement{Name: s.Statement, Effect: "Allow", Applies: s.Mismatch == "", Reason: s.Mismatch}
		if s.Deny {
			item.Effect = "Deny"
		}
		return item
	})
	return c.JSON(http.StatusOK, api.PolicyResult{Denied: !v.Allowed, Statement: v.Statement, Action: v.Action, Principal: v.Principal, Statements: steps})
}

func parsePolicyTest(req api.PolicyTest) (t service.PolicyTest, err error) {
	switch {
	case len(req.Principal)+len(req.Source)+len(req.Endpoint) > service.MaxPolicyFact || len(req.Roles) > 4:
		return t, invalidf("principal, source and endpoint must have at most %d bytes together, and roles at most 4 elements", service.MaxPolicyFact)
	case req.Account != "" && !sqsqueue.IsAccount(req.Account):
		return t, invalidf("account must have 12 digits")
	case req.Source != "" && (req.Principal+req.SourceIP+req.Endpoint != "" || len(req.Roles) > 0 || req.Secure != nil):
		return t, invalidf("source describes a delivery, and can only be combined with action and account")
	}
	t = service.PolicyTest{Action: req.Action, Account: req.Account, Principal: req.Principal, Source: req.Source, Secure: req.Secure, Endpoint: req.Endpoint}
	if t.Address, err = netip.ParseAddr(req.SourceIP); err != nil && req.SourceIP != "" {
		return t, invalidf("source_ip must be an IP address")
	}
	t.Address = t.Address.Unmap()
	for _, name := range req.Roles {
		role, err := tenancy.ParseRole(name)
		if err != nil {
			return t, invalidf("roles: %s", err)
		}
		t.Roles = append(t.Roles, role)
	}
	return t, nil
}

// changeAttributes runs a change of the call's queue or topic, and responds with it. If the policy is among the changed attributes, the
// response lists the subscriptions that it has suspended or resumed.
func (a *Adapter) changeAttributes(c *middleware.Call, changed map[string]string, change func() error, describe func(domain.Queue) api.Queue) error {
	var suspensions []api.Suspension
	if text, setsPolicy := changed[sqsqueue.Policy]; setsPolicy { // first, because a resumed subscription loses its backlog at once
		var err error
		if suspensions, err = a.svc.PreviewPolicy(c, text); err != nil {
			a.Log.WarnContext(c.Context(), "failed to list the subscriptions that a policy affects; setting it anyway", "err", err)
		}
	}
	if err := change(); err != nil {
		return err
	}
	q, err := a.Broker.Queue(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	item := describe(q)
	item.Suspensions = suspensions
	return c.JSON(http.StatusOK, item)
}
