package leader

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/audit"
)

// auditFields describes a rule's settings under their names in the API. It returns nil for a rule that does not exist.
func (r *Rules) auditFields(project tenancy.ProjectID, rule storedRule) audit.Fields {
	if rule.Deleted {
		return nil
	}
	text := func(v any) audit.Value { return audit.Value{Shown: fmt.Sprint(v)} }
	number := func(v float64) audit.Value { return text(strconv.FormatFloat(v, 'f', -1, 64)) }
	f := audit.Fields{
		"name": text(rule.Name), "description": text(rule.Description), "metric": text(rule.Metric), "comparison": text(rule.Comparison),
		"threshold": number(rule.Threshold), "for_seconds": number(rule.For.Seconds()), "resolve_for_seconds": number(rule.ResolveFor.Seconds()),
		"severity": text(rule.Severity), "enabled": text(!rule.Disabled),
		"queue": {Shown: cmp.Or(rule.QueueName, string(rule.Queue)), Hidden: string(rule.Queue)},
		"group": {Shown: cmp.Or(rule.GroupName, string(rule.Group)), Hidden: string(rule.Group)},
	}
	if rule.Owner != "" {
		f["owner"] = text(rule.Owner)
	}
	if rule.Resolve != nil {
		f["resolve_threshold"] = number(*rule.Resolve)
	}
	if rule.Muted(r.now()) {
		f["muted_until"] = text(rule.MutedUntil.Format(time.RFC3339))
	}
	for i, w := range rule.Webhooks {
		secret, _ := r.sealer.open(project, rule.ID, w.Secret) // each change seals it again; one that cannot be opened differs from any other
		name := fmt.Sprintf("webhooks.%d.", i+1)
		f[name+"url"] = audit.Value{Shown: (&domain.HTTPTarget{URL: w.URL}).Origin(), Hidden: w.URL}
		f[name+"secret"] = audit.Value{Hidden: string(secret)}
	}
	return f
}
