package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"dms/facade/api"
	"dms/facade/definitions"
)

func queuePath(queue string) string { return "/queues/" + url.PathEscape(queue) }

func groupPath(queue, group string) string {
	return queuePath(queue) + "/groups/" + url.PathEscape(group)
}

func withDead() url.Values { return url.Values{"include_deadletter": {"true"}} }

func (c *Client) CreateQueue(ctx context.Context, q api.NewQueue) (string, error) {
	created, err := request[api.Ref](ctx, c, http.MethodPost, "/queues", nil, q)
	return created.ID, err
}

// Queues lists the queues of the project, newest first.
func (c *Client) Queues(ctx context.Context) ([]api.Queue, error) {
	list, err := request[api.QueueList](ctx, c, http.MethodGet, "/queues", withDead(), nil)
	return list.Queues, err
}

// QueuesNamed lists the queues with a name or ID. An earlier server lists all queues.
func (c *Client) QueuesNamed(ctx context.Context, name string) ([]api.Queue, error) {
	query := withDead()
	query.Set("name", name)
	list, err := request[api.QueueList](ctx, c, http.MethodGet, "/queues", query, nil)
	return list.Queues, err
}

func (c *Client) UpdateQueue(ctx context.Context, queue string, change api.QueueChange) (api.Queue, error) {
	return request[api.Queue](ctx, c, http.MethodPatch, queuePath(queue), nil, change)
}

// DeleteQueue deletes a queue with its messages and groups.
func (c *Client) DeleteQueue(ctx context.Context, queue string) error {
	return c.call(ctx, http.MethodDelete, queuePath(queue), nil, nil, nil)
}

func (c *Client) CreateGroup(ctx context.Context, queue string, g api.NewGroup) (string, error) {
	created, err := request[api.CreatedGroups](ctx, c, http.MethodPost, queuePath(queue)+"/groups", nil, api.NewGroups{Groups: []api.NewGroup{g}})
	if len(created.Groups) == 0 {
		return "", err
	}
	return created.Groups[0].ID, err
}

// Groups lists the groups of a queue in the order of their creation.
func (c *Client) Groups(ctx context.Context, queue string) ([]api.Group, error) {
	list, err := request[api.GroupList](ctx, c, http.MethodGet, queuePath(queue)+"/groups", withDead(), nil)
	return list.Groups, err
}

// GroupsWithOutcomes is Groups, and sets Group.Outcomes.
func (c *Client) GroupsWithOutcomes(ctx context.Context, queue string) ([]api.Group, error) {
	query := withDead()
	query.Set("include_outcomes", "true")
	list, err := request[api.GroupList](ctx, c, http.MethodGet, queuePath(queue)+"/groups", query, nil)
	return list.Groups, err
}

func (c *Client) UpdateGroup(ctx context.Context, queue, group string, change api.GroupChange) error {
	return c.call(ctx, http.MethodPatch, groupPath(queue, group), nil, change, nil)
}

// Consumers lists a group's consumers, and shows which of them have messages in flight.
func (c *Client) Consumers(ctx context.Context, queue, group string) (api.Consumers, error) {
	return request[api.Consumers](ctx, c, http.MethodGet, groupPath(queue, group)+"/consumers", nil, nil)
}

// Seek resets a group's position. A dry run only reports the effect.
func (c *Client) Seek(ctx context.Context, queue, group string, to api.Seek) (api.SeekResult, error) {
	return request[api.SeekResult](ctx, c, http.MethodPost, groupPath(queue, group)+"/position", nil, to)
}

// Topics lists the topics of the project, newest first.
func (c *Client) Topics(ctx context.Context) ([]api.Queue, error) {
	list, err := request[api.TopicList](ctx, c, http.MethodGet, "/topics", nil, nil)
	return list.Topics, err
}

// CreateTopic creates a topic. A name that ends in ".fifo" creates a FIFO topic.
func (c *Client) CreateTopic(ctx context.Context, t api.NewAWSQueue) (api.Ref, error) {
	return request[api.Ref](ctx, c, http.MethodPost, "/topics", nil, t)
}

func (c *Client) Subscribe(ctx context.Context, topic string, s api.NewSubscription) error {
	return c.call(ctx, http.MethodPost, "/topics/"+url.PathEscape(topic)+"/subscriptions", nil, s, nil)
}

func (c *Client) UpdateSubscription(ctx context.Context, topic, group string, change api.SubscriptionChange) error {
	return c.call(ctx, http.MethodPatch, "/topics/"+url.PathEscape(topic)+"/subscriptions/"+url.PathEscape(group), nil, change, nil)
}

// ApplyDefinitions applies a YAML or JSON definitions file. Call it again, with the result's Prune, until Remaining is 0.
func (c *Client) ApplyDefinitions(ctx context.Context, file []byte, o definitions.Options) (definitions.Result, error) {
	query := url.Values{"dry_run": {strconv.FormatBool(o.DryRun)}}
	if o.Prune != "" {
		query["prune"], query["delete_messages"] = []string{o.Prune}, []string{strconv.FormatBool(o.DeleteMessages)}
	}
	if o.Adopt != "" {
		query.Set("adopt", o.Adopt)
	}
	return request[definitions.Result](ctx, c, http.MethodPost, "/definitions", query, document(file))
}

// CheckDefinitions compares the project with a definitions file. Of the options, only Prune and Adopt apply.
func (c *Client) CheckDefinitions(ctx context.Context, file []byte, o definitions.Options) (definitions.Result, error) {
	query := url.Values{"prune": {strconv.FormatBool(o.Prune != "")}}
	if o.Adopt != "" {
		query.Set("adopt", o.Adopt)
	}
	return request[definitions.Result](ctx, c, http.MethodPost, "/definitions/check", query, document(file))
}
