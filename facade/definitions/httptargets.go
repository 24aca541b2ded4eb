package definitions

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"time"

	"dms/facade/api"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
)

const setSecret = `set secret: "${NAME}", and list the environment variable NAME under secrets`

// describeHTTP leaves out the secret, the Authorization value, and the settings that follow their defaults.
func describeHTTP(t *domain.HTTPTarget) *Target {
	return &Target{URL: t.URL, Timeout: api.UnlessZero(int(t.Timeout / time.Second)), MaxAttempts: api.UnlessZero(t.MaxAttempts), Raw: api.UnlessZero(t.Raw)}
}

// omitHTTPTargets says that secrets are not exported. It removes the groups from the snapshot unless the caller may see their URLs.
func (f *File) omitHTTPTargets(q *queueState, manager bool) {
	q.groups = slices.DeleteFunc(q.groups, func(g *domain.Group) bool {
		switch t := g.Routing.Target; {
		case snstopic.SubscriptionOf(g.Routing).Expired(time.Now()):
			f.omit("%s: the subscription of %s, which was not confirmed in time", q.Name, t.HTTP.Origin())
			return true
		case !t.IsHTTP() || t.IsSubscription() && manager:
			return false
		case manager && t.HTTP.SealedAuthorization != "":
			f.omit("queue %q: group %s: the secret and the authorization of its target", q.Name, g.Name)
		case manager:
			f.omit("queue %q: group %s: the secret of its target", q.Name, g.Name)
		default:
			f.omit("queue %q: group %s, whose target URL only managers can export", q.Name, g.Name)
		}
		return !manager
	})
}

func (d *Target) hasHTTPFields() bool {
	return d.URL != "" || d.Secret != "" || d.Timeout != nil || d.MaxAttempts != nil || d.Raw != nil ||
		d.Authorization != nil || d.RemoveAuthorization
}

// mergeHTTP applies the definition to a target, which is nil for a new group.
func (d *Target) mergeHTTP(old *domain.HTTPTarget) *domain.HTTPTarget {
	t := api.ValueOr(old, domain.HTTPTarget{})
	t.URL, t.Secret = cmp.Or(d.URL, t.URL), d.Secret
	t.MaxAttempts, t.Raw = api.ValueOr(d.MaxAttempts, t.MaxAttempts), api.ValueOr(d.Raw, t.Raw)
	t.Timeout = time.Duration(api.ValueOr(d.Timeout, int(t.Timeout/time.Second))) * time.Second
	if t.Authorization = d.Authorization; d.RemoveAuthorization {
		t.Authorization = new(domain.TargetSecret)
	}
	return &t
}

// checkHTTPTarget validates a target, and reports whether it changes. Errors name only the host, as the rest may be secret.
func (it *item) checkHTTPTarget(field string, d *Target, g *domain.Group) (changed bool) {
	p, old := it.plan, g.Routing.Target
	if d.Name != "" {
		it.reject("%s: a target has either a queue, or a url with its settings", field)
		return false
	}
	next := d.mergeHTTP(old.HTTP)
	if !it.check(field, cmp.Or(domain.CheckTargetNumbers(d.Timeout, d.MaxAttempts), p.Broker.CheckHTTPTarget(old, &domain.GroupTarget{HTTP: next}))) {
		return false
	}
	was := api.ValueOr(old.HTTP, domain.HTTPTarget{})
	if changed = next.URL != was.URL; was.URL == "" {
		it.note("push %s to %s", g.Name, visibleURL(next.URL, ""))
	} else if changed {
		it.note("%s: url: %q -> %q", field, visibleURL(was.URL, ""), visibleURL(next.URL, was.URL))
	}
	if !p.hasSecret(&was, d.Secret) {
		it.check(field, domain.CheckNewSecret("target.secret", string(d.Secret)))
	}
	switch {
	case d.Secret == "" && was.Sealed == "":
		it.warn("%s delivers nothing until its target has a secret: %s", field, setSecret)
	case d.Secret != "" && old.HTTP != nil && !p.hasSecret(old.HTTP, d.Secret):
		it.note("replace the secret of %s", field)
		changed = true
	}
	effective := domain.Routing{Target: &domain.GroupTarget{HTTP: &was}, Delivery: g.Routing.Delivery}.EffectiveHTTP()
	return slices.Contains([]bool{
		changed, it.checkAuthorization(field, d, &was), changes(it, field+": raw", was.Raw, next.Raw),
		it.changesNumber(field+": timeout", int(was.Timeout/time.Second), int(effective.Timeout/time.Second), int(next.Timeout/time.Second)),
		it.changesNumber(field+": max_attempts", was.MaxAttempts, effective.MaxAttempts, next.MaxAttempts),
	}, true)
}

// changesNumber is changes for a setting whose stored value 0 selects a default. The plan shows the effective value.
func (it *item) changesNumber(field string, stored, effective, next int) bool {
	if stored != next && !changes(it, field, effective, next) && it.Action != Create {
		it.note("%s: set to %d, which was the default", field, next)
	}
	return stored != next
}

// checkAuthorization reports whether the Authorization value of a target changes.
func (it *item) checkAuthorization(field string, d *Target, stored *domain.HTTPTarget) (changed bool) {
	switch p, given := it.plan, d.Authorization != nil; {
	case given && d.RemoveAuthorization:
		it.reject("%s: set either authorization or remove_authorization", field)
	case given && *d.Authorization == "":
		it.reject("%s: authorization is empty: add a value, or set remove_authorization to true", field)
	case given && !p.hasAuthorization(stored, *d.Authorization):
		it.note("set the authorization of %s", field)
		return true
	case d.RemoveAuthorization && stored.SealedAuthorization != "":
		it.note("remove the authorization of %s", field)
		return true
	}
	return false
}

// visibleURL returns a URL for a plan, without the parts that usually hold a secret: the credentials and the values of the query.
// Those that differ from a previous URL, which can be "", are marked.
func visibleURL(text, previous string) string {
	u, err := url.Parse(text)
	if err != nil {
		return "an invalid URL"
	}
	old, err := url.Parse(cmp.Or(previous, text))
	if err != nil {
		old = u
	}
	mask := func(same bool) string {
		if same {
			return "HIDDEN"
		}
		return "CHANGED"
	}
	visible := url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path, RawPath: u.RawPath}
	if u.User != nil {
		visible.User = url.User(mask(u.User.String() == old.User.String()))
	}
	var query []string
	inOld := make(map[string]bool)
	for parameter := range strings.SplitSeq(old.RawQuery, "&") {
		inOld[parameter] = true
	}
	for parameter := range strings.SplitSeq(u.RawQuery, "&") {
		if name, value, _ := strings.Cut(parameter, "="); strings.Trim(value, "=") != "" {
			query = append(query, name+"="+mask(inOld[parameter]))
		} else if parameter != "" { // possibly a token without a name
			query = append(query, mask(inOld[parameter]))
		}
	}
	visible.RawQuery = strings.Join(query, "&")
	return visible.String()
}
