package policy

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// Ineffective describes the statements, and parts of statements, that do not have the effect that their author expects.
func (p *Policy) Ineffective() (all []string) {
	for _, st := range p.all() {
		switch {
		case st.wholeDocument:
			all = append(all, fmt.Sprintf("Policy is not enforced: %s", st.problem))
			continue
		case st.deny && st.problem != nil:
			all = append(all, fmt.Sprintf("Policy statement %q is not enforced: %s", st.name, st.problem))
			continue
		case st.deny && st.elsewhere:
			all = append(all, fmt.Sprintf("Policy statement %q has no effect: its Resource does not match this %s", st.name, p.Kind()))
			continue
		case !st.deny:
			if reason := p.neverGrants(&st); reason != "" {
				all = append(all, fmt.Sprintf("Policy statement %q grants nothing: %s", st.name, reason))
				continue
			}
		}
		for _, mistake := range st.mistakes {
			all = append(all, fmt.Sprintf("Policy statement %q has a value without effect: %s", st.name, mistake))
		}
	}
	return all
}

// neverGrants returns why an Allow can admit no request that its author may mean, or "". An Allow for the owner's own callers and
// topics changes nothing either, but they have the access that it states.
func (p *Policy) neverGrants(st *statement) string {
	actions := st.actions & p.service().all
	namesOthers := slices.ContainsFunc(st.accounts, func(account string) bool { return account != p.Account })
	forAnyone := st.principals.everyone || st.principals.not
	switch {
	case st.problem != nil:
		return st.problem.Error()
	case st.elsewhere:
		return fmt.Sprintf("its Resource does not match this %s, which is %s in any region", p.Kind(), ARN(p.Account, p.Name))
	case actions == 0 && len(st.mistakes) > 0:
		return st.mistakes[0]
	case actions == 0:
		return fmt.Sprintf("it has no action on a %s, such as %s", p.Kind(), p.ActionName(Send))
	case namesOthers && actions&shareable == 0:
		return "another project can only be granted " + p.service().describe(shareable)
	case len(st.accounts) == 0 && len(st.mistakes) > 0:
		return st.mistakes[0]
	case len(st.accounts) == 0 && forAnyone:
		return "it names no account, in Principal or in a condition, so it admits no other project"
	}
	return p.unreachable(st)
}

// unreachable returns why neither a caller nor a delivery can match the principal and have the keys of the conditions, or "".
func (p *Policy) unreachable(st *statement) (reason string) {
	who := &st.principals
	forAnyone := who.everyone || who.not
	var requests []Request
	if forAnyone || len(who.accounts)+len(who.arns) > 0 {
		caller := Request{Account: p.Account, ARNs: []string{RootARN(p.Account)}, Address: netip.IPv6Loopback(), onTopic: p.IsTopic()}
		if !slices.Contains(st.accounts, p.Account) {
			caller.From = "another project"
		}
		caller.SetEndpoint(ARN(p.Account, "queue"))
		requests = append(requests, caller)
	}
	delivers := forAnyone || slices.Contains(who.services, topicService) || slices.Contains(who.services, queueService)
	if delivers && !p.IsTopic() {
		requests = append(requests, Delivery(p.Account, "source", time.Time{}))
	}
	reason = fmt.Sprintf("no service of its Principal sends to a %s of DMS", p.Kind())
	for _, r := range requests {
		i := slices.IndexFunc(st.conditions, func(c condition) bool { return !c.ifAbsent && c.value(&r) == "" })
		if i < 0 {
			return ""
		}
		reason = fmt.Sprintf("the requests of its Principal have no %s", st.conditions[i].name)
	}
	return reason
}
