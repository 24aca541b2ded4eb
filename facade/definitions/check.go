package definitions

import (
	"cmp"
	"context"
	"slices"

	"dms/facade/service/snstopic"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/monitor/alarm"
)

// A check is a dry run that needs neither the file's secrets nor a manager. Without one of them the plan is blind: it compares no
// secrets, and of a URL only what visibleURL shows.

// unknownSecret stands for a secret without a value. It is valid wherever a secret can be used.
const unknownSecret = "UnknownSecretUnknownSecretUnknownSecretValue"

const blindWarning = "secrets, and the passwords and query values of URLs, were not compared: that needs all secrets and the manage permission"

// forViewer reports whether the plan is for a caller that cannot apply it.
func (p Project) forViewer() bool { return p.Call != nil && !p.Call.ManagesProject() }

// planBlindly changes the snapshot, so that each stored URL is either the file's, or one that the caller may see.
func (p *plan) planBlindly(f *File) {
	p.blind = true
	given := make(map[*domain.Group]string)
	for _, d := range f.Queues {
		for _, g := range d.Groups {
			if q := p.queues[d.Name]; q != nil && g.Target != nil {
				given[q.group(g.Name)] = g.Target.URL
			}
		}
	}
	for i, t := range f.Topics {
		if q := p.queues[domain.TopicPrefix+t.Name]; q != nil {
			f.Topics[i].Subscriptions = matchSubscriptions(q, t.Subscriptions, given)
		}
	}
	compared := false
	for _, q := range p.queues {
		for _, g := range q.groups {
			if t := g.Routing.Target; t.IsHTTP() {
				target, http := *t, *t.HTTP // the broker caches the originals
				http.URL = p.blindURL(http.URL, given[g])
				target.HTTP, g.Routing.Target = &http, &target
				compared = compared || given[g] != ""
			}
		}
	}
	for i := range p.alarms {
		compared = p.matchWebhookURLs(&p.alarms[i], f.Alarms) || compared
	}
	if compared {
		p.warnings.texts = append(p.warnings.texts, blindWarning)
	}
}

// blindURL returns the given URL if it may be the stored one, and otherwise as much of the stored one as the caller may see.
func (p *plan) blindURL(stored, given string) string {
	switch {
	case looksAlike(stored, given):
		return given
	case p.forViewer():
		return (&domain.HTTPTarget{URL: stored}).Origin() + "/..."
	}
	return stored
}

func looksAlike(stored, given string) bool {
	return given != "" && len(given) <= domain.MaxTargetURL && visibleURL(stored, "") == visibleURL(given, "")
}

// matchSubscriptions returns the definitions, each bound to the stored subscription that its URL may mean. It adds those to given.
func matchSubscriptions(topic *queueState, all []Subscription, given map[*domain.Group]string) []Subscription {
	all = slices.Clone(all)                   // aliases can share a list
	visible := make(map[*domain.Group]string) // each URL is parsed once, because every pair is compared
	for _, g := range topic.groups {
		if t := g.Routing.Target; t.IsHTTP() {
			visible[g] = visibleURL(t.HTTP.URL, "")
		}
	}
	for _, exactly := range []bool{true, false} {
		for i, d := range all {
			if d.URL == "" || d.group != "" || len(d.URL) > domain.MaxTargetURL {
				continue
			}
			name, looks := snstopic.HTTPGroupName(d.URL), visibleURL(d.URL, "")
			at := slices.IndexFunc(topic.groups, func(g *domain.Group) bool {
				return g.Routing.Target.IsHTTP() && given[g] == "" && (g.Name == name || !exactly && visible[g] == looks)
			})
			if at >= 0 {
				all[i].group, given[topic.groups[at]] = topic.groups[at].Name, d.URL
			}
		}
	}
	return all
}

// matchWebhookURLs applies blindURL to the webhooks of a stored rule, and reports whether the file may have one of them.
func (p *plan) matchWebhookURLs(r *alarm.Rule, all []Alarm) (found bool) {
	var given []string
	for _, d := range all {
		if d.Name == r.Name {
			for _, w := range d.Webhooks[:min(len(d.Webhooks), alarm.MaxWebhooks)] {
				given = append(given, w.URL)
			}
		}
	}
	r.Webhooks = slices.Clone(r.Webhooks)
	for i, w := range r.Webhooks {
		match := ""
		if at := slices.IndexFunc(given, func(url string) bool { return looksAlike(w.URL, url) }); at >= 0 {
			match, found = given[at], true
			given = slices.Delete(given, at, at+1)
		}
		r.Webhooks[i].URL = p.blindURL(w.URL, match)
	}
	return found
}

// hasSecret, hasAuthorization and hasWebhook report whether a value is the stored one. A blind plan assumes that of any value.

func (p *plan) hasSecret(stored *domain.HTTPTarget, secret domain.TargetSecret) bool {
	if p.blind {
		return secret != "" && stored.Sealed != ""
	}
	return p.Broker.HasTargetSecret(p.ID, stored, secret)
}

func (p *plan) hasAuthorization(stored *domain.HTTPTarget, value domain.TargetSecret) bool {
	if p.blind {
		return stored.SealedAuthorization != ""
	}
	return p.Broker.HasTargetAuthorization(p.ID, stored, value)
}

func (p *plan) hasWebhook(ctx context.Context, id alarm.ID, w alarm.Webhook) (bool, error) {
	if p.blind {
		return true, nil
	}
	return p.Alarms.HasWebhook(ctx, p.ID, id, w)
}

// enforceDescribe rejects a viewer's check if a policy hides the settings of a queue or topic that the plan can show.
func (p *plan) enforceDescribe(named func(name string) bool) (err error) {
	for name, q := range p.queues {
		if (named(name) || p.owns(q.Owner)) && !p.Service.MayDescribe(p.Call, q.Queue) {
			err = cmp.Or(err, p.Call.Enforce(q.Ref.Queue, policy.Describe))
		}
	}
	return err
}
