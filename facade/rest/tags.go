package rest

import (
	"cmp"
	"net/http"

	"dms/facade/api"
	"dms/facade/decode"
	"dms/facade/middleware"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/tenancy/base/errcode"
)

func newTagItem(t domain.Tag) api.Tag { return api.Tag{Key: t.Key, Value: &t.Value} }

func (a *Adapter) queueTags(c *middleware.Call) error {
	tags, err := a.Broker.QueueTags(c.Context(), c.Queue)
	if err != nil {
		return err
	}
	return c.JSON(http.StatusOK, api.TagList{Tags: convert(tags, newTagItem)})
}

func (a *Adapter) projectTags(c *middleware.Call) error {
	tags, err := a.Broker.ProjectTags(c.Context(), c.Project.ID)
	if err != nil {
		return err
	}
	list := api.TagValuesList{Tags: make([]api.TagValues, len(tags))}
	for i, t := range tags {
		list.Tags[i] = api.TagValues{Key: t.Key, Values: append([]string{}, t.Values...)}
	}
	return c.JSON(http.StatusOK, list)
}

func (a *Adapter) addTag(c *middleware.Call, req api.NewTag) error {
	if req.Tag == nil {
		return invalidf("tag is missing")
	}
	tag := tagToStore(*req.Tag)
	if err := tag.Validate(); err != nil {
		return err
	}
	return noContent(c, a.Broker.PutTags(c.Context(), c.Queue, []domain.Tag{tag}))
}

func (a *Adapter) deleteTag(c *middleware.Call) error {
	if err := domain.ValidateTagKey(c.Item); err != nil {
		return err
	}
	removed, err := a.Broker.RemoveTags(c.Context(), c.Queue, []domain.TagRemoval{{Key: c.Item}})
	if err != nil {
		return err
	}
	if removed == 0 {
		return &errcode.Error{Code: errcode.TagNotFound}
	}
	return c.NoContent()
}

// changeTags adds or removes several tags. Removing a missing tag succeeds.
func (a *Adapter) changeTags(c *middleware.Call, req api.TagAction) error {
	action := policy.Tag
	if req.Action == "delete" {
		action = policy.Untag
	}
	if err := c.Enforce(c.Queue.Queue, action); err != nil {
		return err
	}
	seen := make(map[string]bool)
	tags, err := decode.Each("tags", req.Tags, func(t api.Tag) (domain.Tag, error) {
		if len(seen) == domain.MaxTags {
			return domain.Tag{}, &errcode.Error{Code: errcode.TooManyTags}
		}
		if seen[t.Key] {
			return domain.Tag{}, errcode.Errorf(errcode.DuplicateTag, "tag key %q is given twice", t.Key)
		}
		seen[t.Key] = true
		return tagToStore(t), tagToStore(t).Validate()
	})
	switch {
	case err != nil:
	case req.Action != "create" && req.Action != "delete":
		err = &errcode.Error{Code: errcode.BadTagAction}
	case len(tags) == 0:
		err = invalidf("tags must name at least one tag")
	case req.Action == "create":
		err = a.Broker.PutTags(c.Context(), c.Queue, tags)
	default:
		_, err = a.Broker.RemoveTags(c.Context(), c.Queue, convert(req.Tags, func(t api.Tag) domain.TagRemoval { return domain.TagRemoval(t) }))
	}
	return noContent(c, err)
}

// tagToStore returns the tag to store; a tag without a value has an empty one.
func tagToStore(t api.Tag) domain.Tag { return domain.Tag{Key: t.Key, Value: api.Value(t.Value)} }

// maxPage is the largest page of a search, and its default.
const maxPage = 1000

// findQueues searches queues by their tags and names, or counts them.
func (a *Adapter) findQueues(c *middleware.Call, req api.TagSearch) error {
	query, err := parseTagQuery(req)
	limit := api.ValueOr(req.Limit, maxPage)
	switch {
	case err != nil:
		return err
	case limit < 1 || limit > maxPage:
		return &errcode.Error{Code: errcode.BadTagLimit}
	case req.Offset < 0:
		return &errcode.Error{Code: errcode.BadTagOffset}
	case req.Action != "filter" && req.Action != "count":
		return &errcode.Error{Code: errcode.BadTagSearch}
	}
	if err := query.Validate(); err != nil {
		return err
	}
	found, err := a.Broker.FindQueues(c.Context(), c.Project.ID, query)
	if err != nil {
		return err
	}
	response := api.FoundQueues{TotalCount: count(len(found))}
	if req.Action == "filter" {
		response.Resources = []api.FoundQueue{}
		for _, q := range found[min(req.Offset, len(found)):min(req.Offset+limit, len(found))] {
			response.Resources = append(response.Resources, api.FoundQueue{ID: string(q.Queue), Name: q.Name, Tags: convert(q.Tags, newTagItem)})
		}
	}
	return c.JSON(http.StatusOK, response)
}

func parseTagQuery(req api.TagSearch) (q domain.TagQuery, _ error) {
	var errs [4]error
	q.All, errs[0] = parseTagValues("tags", req.All)
	q.Any, errs[1] = parseTagValues("tags_any", req.Any)
	q.NotAll, errs[2] = parseTagValues("not_tags", req.NotAll)
	q.NotAny, errs[3] = parseTagValues("not_tags_any", req.NotAny)
	for i, match := range req.Matches {
		if i > 0 || match.Key != "resource_name" {
			return q, invalidf("matches may have one element, whose key must be resource_name")
		}
		q.NameContains = api.Value(match.Value)
	}
	return q, cmp.Or(errs[:]...)
}

func parseTagValues(name string, all []api.TagValues) ([]domain.TagValues, error) {
	if len(all) > domain.MaxTags {
		return nil, errcode.Errorf(errcode.TooManyTags, "%s may have at most %d keys", name, domain.MaxTags)
	}
	return decode.Each(name, all, func(t api.TagValues) (domain.TagValues, error) {
		if len(t.Values) > domain.MaxTags {
			return domain.TagValues{}, errcode.Errorf(errcode.TooManyTags, "a key may have at most %d values", domain.MaxTags)
		}
		if len(t.Values) == 0 {
			t.Values = nil
		}
		return domain.TagValues(t), domain.TagValues(t).Validate()
	})
}
