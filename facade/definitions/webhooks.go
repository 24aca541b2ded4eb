package definitions

import (
	"context"
	"fmt"
	"slices"

	"dms/mapping/domain"
	"dms/monitor/alarm"
)

// matchWebhooks pairs webhooks by URL, and returns indexes. For each given webhook, kept has the stored one or -1. added lists the
// given webhooks without a match, and dropped the stored ones. A nil list is an omitted field, which drops nothing.
func matchWebhooks(given []Webhook, stored []alarm.Webhook) (kept, added, dropped []int) {
	if given == nil || len(given) > alarm.MaxWebhooks {
		return nil, nil, nil
	}
	for i := range stored {
		dropped = append(dropped, i)
	}
	for n, d := range given {
		if at := slices.IndexFunc(dropped, func(i int) bool { return stored[i].URL == d.URL }); at >= 0 {
			kept = append(kept, dropped[at])
			dropped = slices.Delete(dropped, at, at+1)
		} else {
			kept, added = append(kept, -1), append(added, n)
		}
	}
	return kept, added, dropped
}

// mergeWebhooks makes the file's list the alarm's list, in the stored order. A stored secret belongs to its URL, so a new URL needs
// a secret in the file. Errors number the webhooks, because their URLs may be secret.
func (it *item) mergeWebhooks(ctx context.Context, given []Webhook, old alarm.Rule) ([]alarm.Webhook, error) {
	if len(given) > alarm.MaxWebhooks {
		it.reject("webhooks must have at most %d elements", alarm.MaxWebhooks)
		return nil, nil
	}
	all := slices.Clone(old.Webhooks)
	kept, _, dropped := matchWebhooks(given, old.Webhooks)
	var skipped []int
	for n, i := range kept {
		w, field := alarm.Webhook{URL: given[n].URL, Secret: given[n].Secret}, fmt.Sprintf("webhook %d", n+1)
		switch {
		case w.Secret == "":
			if i < 0 {
				skipped = append(skipped, n+1)
			}
			continue
		case i >= 0:
			same, err := it.plan.Alarms.HasWebhook(ctx, it.plan.ID, old.ID, w)
			if err != nil {
				return nil, err
			}
			if same {
				continue
			}
			all[i] = w
			it.note("replace the secret of %s", field)
		case len(dropped) > 0:
			was := all[dropped[0]].URL
			all[dropped[0]], dropped = w, dropped[1:]
			it.note("%s: url: %q -> %q", field, visibleURL(was, ""), visibleURL(w.URL, was))
		default:
			all = append(all, w)
			it.note("add %s: %s", field, visibleURL(w.URL, ""))
		}
		it.check(field, domain.CheckNewSecret("secret", string(w.Secret)))
	}
	for _, n := range skipped {
		if len(dropped) > 0 { // skipping it would either keep calling the old URL, or silence the alarm
			it.reject("webhook %d has a new URL, and a stored secret is used only for its own URL: set its secret in the file", n)
		} else {
			it.warn("webhook %d is not added: set its secret in the file", n)
		}
	}
	for removed, i := range dropped {
		it.note("remove webhook %s", visibleURL(old.Webhooks[i].URL, ""))
		all = slices.Delete(all, i-removed, i-removed+1)
	}
	return all, nil
}
