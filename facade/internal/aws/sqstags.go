package aws

import (
	"maps"
	"slices"

	"dms/facade/internal/gate"
	"dms/facade/sqs"
	"dms/mapping/dms"
)

func (a *Adapter) tagQueue(c *gate.Call, in sqs.QueueInput) (any, error) {
	return nil, a.putTags(c, c.Queue, in.Tags)
}

func (a *Adapter) putTags(c *gate.Call, ref dms.QueueRef, tags sqs.Tags) error {
	if err := tags.Check(); err != nil {
		return err
	}
	var all []dms.Tag
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		all = append(all, dms.Tag{Key: key, Value: tags[key]})
	}
	return a.o.SQS.PutSQSTags(c.Context(), ref, all)
}

func (a *Adapter) untagQueue(c *gate.Call, in sqs.QueueInput) (any, error) {
	if len(in.TagKeys) == 0 {
		return nil, sqs.Errorf(sqs.InvalidParameterValue, "Tag keys must be between 1 and 128 characters in length.")
	}
	var removals []dms.TagRemoval
	for _, key := range in.TagKeys {
		removals = append(removals, dms.TagRemoval{Key: key})
	}
	_, err := a.o.Tags.RemoveTags(c.Context(), c.Queue, removals)
	return nil, err
}

func (a *Adapter) listQueueTags(c *gate.Call, _ sqs.OfQueue) (any, error) {
	tags, err := a.o.Tags.QueueTags(c.Context(), c.Queue)
	response := sqs.QueueTags{Tags: make(sqs.Tags)}
	for _, t := range tags {
		response.Tags[t.Key] = t.Value
	}
	return response, err
}
