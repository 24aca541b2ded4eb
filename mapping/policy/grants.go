package policy

import (
	"maps"
	"slices"
	"strings"

	"dms/tenancy"
)

// withholds returns why an Allow that matches a request of another project still grants nothing, or "".
func (p *Policy) withholds(st *statement, action actionSet, r *Request) string {
	switch {
	case action&shareable == 0:
		return "the action cannot be granted to another project"
	case !st.namesAccountOf(r):
		return "the statement does not name the account"
	case r.From == "" || p.grantees[r.Account] != r.From:
		return "the grant is not in effect until the policy is set again"
	}
	return ""
}

// namesAccountOf reports whether the statement names the account of a request. A condition that holds only because the request lacks
// its key, as with IfExists and ForAllValues, names nobody.
func (st *statement) namesAccountOf(r *Request) bool {
	return slices.Contains(st.principals.named(), r.Account) ||
		slices.ContainsFunc(st.conditions, func(c condition) bool { return slices.Contains(c.accounts, r.Account) && c.value(r) != "" })
}

// A Grant is what the Allow statements of a policy offer to another account, subject to their conditions and to Deny statements.
type Grant struct {
	Account string
	Project tenancy.ProjectID // "" if the grant is not in effect
	Actions []string
	// Conditional is set if every statement of the grant has a condition, as that for a single topic does.
	Conditional bool
}

// Reveals reports whether the grant lets the other project read messages.
func (g Grant) Reveals() bool {
	return slices.ContainsFunc(g.Actions, func(a string) bool {
		return strings.HasSuffix(a, "ReceiveMessage") || strings.HasSuffix(a, "Subscribe")
	})
}

// Describe returns a sentence about the grant.
func (g Grant) Describe(inEffect bool) string {
	granted := "Policy grants " + strings.Join(g.Actions, ", ") + " to account " + g.Account
	switch {
	case inEffect && g.Conditional:
		return granted + ", under conditions"
	case inEffect:
		return granted
	}
	return "Policy grants nothing to account " + g.Account + " yet: set it again. A project must have that account, and every Deny must be enforceable"
}

// Grants returns the grants of a policy, sorted by account.
func (p *Policy) Grants() (all []Grant) {
	offered, unconditional := make(map[string]actionSet), make(map[string]bool)
	for _, st := range p.all() {
		if st.deny || p.neverGrants(&st) != "" {
			continue
		}
		for _, account := range st.accounts {
			if account != p.Account {
				offered[account] |= st.actions & shareable & p.service().all
				unconditional[account] = unconditional[account] || len(st.conditions) == 0
			}
		}
	}
	for _, account := range slices.Sorted(maps.Keys(offered)) {
		all = append(all, Grant{account, p.grantees[account], p.service().list(offered[account]), !unconditional[account]})
	}
	return all
}

// Granting returns the names of the Allow statements that offer one of the actions to an account, or any action if none is given.
func (p *Policy) Granting(account string, actions ...Action) (names []string) {
	for _, st := range p.all() {
		wanted := len(actions) == 0 || slices.ContainsFunc(actions, func(a Action) bool { return st.actions&p.bit(a) != 0 })
		if wanted && !st.deny && slices.Contains(st.accounts, account) && p.neverGrants(&st) == "" {
			names = append(names, st.name)
		}
	}
	return names
}

// Offers reports whether an Allow names the account of a request for its action, whether or not the grant applies or is in effect.
func (p *Policy) Offers(r *Request) bool {
	return slices.ContainsFunc(p.Grants(), func(g Grant) bool {
		return g.Account == r.Account && slices.Contains(g.Actions, p.ActionName(r.Action))
	})
}
