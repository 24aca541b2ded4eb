package leader

import (
	"cmp"
	"context"
	"slices"

	"dms/monitor/alarm"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/kv"
)

func (r *Rules) limitOf(project tenancy.ProjectID) int { return cmp.Or(r.quota(project), r.limit) }

func errLimit(limit int) error {
	return errcode.Errorf(errcode.QuotaExceeded, `the project may have at most %d alarms; an operator can raise the limit with "dms project update --alarms"`, limit)
}

// spareDeletions is how many deleted rules may exceed a project's alarm limit. The leader removes them one by one, between samples.
const spareDeletions = 20

func (r *Rules) admit(ctx context.Context, project tenancy.ProjectID) error {
	records, err := r.records.List(ctx, ruleKey(project, "*"), 0)
	if err != nil {
		return unavailable(err)
	}
	live, deleted := 0, 0
	for _, record := range records {
		switch rule, err := decodeRule(record); {
		case err != nil:
		case rule.Deleted:
			deleted++
		default:
			live++
		}
	}
	switch limit := r.limitOf(project); {
	case live >= limit:
		return errLimit(limit)
	case deleted >= limit+spareDeletions:
		return errcode.Errorf(errcode.TooManyRequests, "%d deleted alarms of the project are still being removed; retry after the next sample", deleted)
	}
	return nil
}

// undoIfOverLimit deletes a new rule if concurrent requests reached the limit first. Write order decides, so all nodes agree.
func (r *Rules) undoIfOverLimit(ctx context.Context, project tenancy.ProjectID, id alarm.ID) error {
	records, err := r.records.List(ctx, ruleKey(project, "*"), 0)
	if err != nil {
		return unavailable(err)
	}
	own := slices.IndexFunc(records, func(record kv.Record) bool { return record.Key == ruleKey(project, id) })
	if own < 0 {
		return nil // it has been deleted
	}
	earlier := 0
	for _, record := range records {
		rule, err := decodeRule(record)
		if err == nil && !rule.Deleted && (record.Revision < records[own].Revision || rule.Changed.After(rule.Created)) {
			earlier++
		}
	}
	if limit := r.limitOf(project); earlier >= limit {
		return cmp.Or(r.DeleteAlarm(ctx, project, id), errLimit(limit))
	}
	return nil
}
