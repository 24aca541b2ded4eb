package workload

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dms/e2e/history"
	"dms/facade/service/sqsqueue"
	"dms/tenancy/auth/accesskey"
)

// snsTopic delivers raw messages to one SQS queue or HTTP endpoint. The history records a publish as a send to a queue.
type snsTopic struct {
	arn    string
	groups string    // REST path of its subscriptions
	owner  *sqsQueue // has its name, project and key
}

// AddSNSTopic is AddSQSQueue with producers that publish to a topic, to which the queue is subscribed.
func (w *World) AddSNSTopic(ctx context.Context, project, keyID, secret string, fifo bool) error {
	q, err := w.addSQSQueue(ctx, project, keyID, secret, "-sns", fifo)
	if err != nil {
		return err
	}
	return w.subscribeQueue(ctx, q, q)
}

// AddSharedTopic is AddSNSTopic with a topic in another project, so that each message crosses between the projects twice.
func (w *World) AddSharedTopic(ctx context.Context, subscriber, owner accesskey.Key, fifo bool) error {
	q, err := w.addSQSQueue(ctx, string(subscriber.Project), subscriber.ID, string(subscriber.Secret), "-shared", fifo)
	if err != nil {
		return err
	}
	t := w.tenants[slices.IndexFunc(w.tenants, func(t *tenant) bool { return t.id == string(owner.Project) })]
	topic := &sqsQueue{tenant: t, keyID: owner.ID, secret: string(owner.Secret), name: t.mark + strings.TrimPrefix(q.name, q.tenant.mark)}
	c := w.caller(q.tenant, "setup-policy-%s", q.name)
	out := c.insist(ctx, c.sqsRequest(q, "SetQueueAttributes", object{"Attributes": object{"Policy": grantTo("aws:SourceAccount", t)}}))
	if out.status != http.StatusOK {
		return fmt.Errorf("set the policy of %s: %d %.300s", q.name, out.status, out.body)
	}
	return w.subscribeQueue(ctx, q, topic)
}

// grantTo returns a policy that allows everything if a key has the account of a tenant.
func grantTo(key string, t *tenant) string {
	return fmt.Sprintf(`{"Statement":{"Effect":"Allow","Principal":"*","Action":"*","Condition":{"StringEquals":{%q:%q}}}}`, key, sqsqueue.Account(t.id))
}

func (w *World) subscribeQueue(ctx context.Context, q, owner *sqsQueue) error {
	c := w.caller(q.tenant, "setup-topic-%s", q.name)
	var queue struct{ Attributes struct{ QueueArn string } }
	out := c.insist(ctx, c.sqsRequest(q, "GetQueueAttributes", object{"AttributeNames": []string{"QueueArn"}}))
	if out.status != http.StatusOK || json.Unmarshal(out.body, &queue) != nil {
		return fmt.Errorf("get the ARN of %s: %d %.300s", q.name, out.status, out.body)
	}
	return c.createTopic(ctx, q, owner, url.Values{"Protocol": {"sqs"}, "Endpoint": {queue.Attributes.QueueArn}})
}

// createTopic creates the topic of q, with one subscription for raw messages. owner has its name, project and key.
func (c *caller) createTopic(ctx context.Context, q, owner *sqsQueue, subscription url.Values) error {
	var topic struct {
		ARN string `xml:"CreateTopicResult>TopicArn"`
	}
	form := url.Values{"Name": {owner.name}}
	if owner != q {
		form["Attributes.entry.2.key"], form["Attributes.entry.2.value"] = []string{"Policy"}, []string{grantTo("aws:PrincipalAccount", q.tenant)}
	}
	if q.fifo {
		form["Attributes.entry.1.key"], form["Attributes.entry.1.value"] = []string{"FifoTopic"}, []string{"true"}
	}
	out := c.insist(ctx, c.snsRequest(owner, "CreateTopic", form))
	if out.status != http.StatusOK || xml.Unmarshal(out.body, &topic) != nil {
		return fmt.Errorf("create topic %s: %d %.300s", q.name, out.status, out.body)
	}
	maps.Copy(subscription, url.Values{"TopicArn": {topic.ARN}, "Attributes.entry.1.key": {"RawMessageDelivery"}, "Attributes.entry.1.value": {"true"}})
	if out = c.insist(ctx, c.snsRequest(q, "Subscribe", subscription)); out.status != http.StatusOK {
		return fmt.Errorf("subscribe to %s: %d %.300s", q.name, out.status, out.body)
	}
	type named struct{ ID, Name string }
	var list struct{ Queues []named }
	out = c.w.caller(owner.tenant, "list-topic-%s", q.name).insist(ctx, request{method: http.MethodGet, path: "/queues"})
	_ = json.Unmarshal(out.body, &list) // reported below
	at := slices.IndexFunc(list.Queues, func(n named) bool { return n.Name == "topic:"+owner.name })
	if at < 0 {
		return fmt.Errorf("topic %s is not listed: %d %.300s", q.name, out.status, out.body)
	}
	q.topic = &snsTopic{arn: topic.ARN, groups: "/queues/" + list.Queues[at].ID + "/groups", owner: owner}
	return nil
}

func (c *caller) snsRequest(q *sqsQueue, action string, form url.Values) request {
	form.Set("Action", action)
	form.Set("Version", "2010-03-31")
	return c.signedRequest(q, "sns", []byte(form.Encode()), http.Header{"Content-Type": {"application/x-www-form-urlencoded"}})
}

// publishSNS reports whether all messages were stored. The outcome of a failed entry is recorded as unknown.
func (c *caller) publishSNS(q *sqsQueue, batch []message) (stored bool) {
	call := history.Call{Op: history.Send, Queue: q.name}
	form := url.Values{"TopicArn": {q.topic.arn}}
	for i, m := range batch {
		entry := fmt.Sprintf("PublishBatchRequestEntries.member.%d.", i+1)
		form.Set(entry+"Id", strconv.Itoa(i))
		form.Set(entry+"Message", string(m.text))
		form.Set(entry+"MessageGroupId", m.key)
		if q.fifo {
			form.Set(entry+"MessageDeduplicationId", m.body.Nonce)
			call.Key = batch[0].body.Nonce
		}
		call.Items = append(call.Items, m.item())
	}
	c.recordSQS(call, c.snsRequest(q, "PublishBatch", form), func(body []byte) ([]history.Item, error) {
		var out struct {
			Successful []struct {
				Index int    `xml:"Id"`
				ID    string `xml:"MessageId"`
			} `xml:"PublishBatchResult>Successful>member"`
		}
		if err := xml.Unmarshal(body, &out); err != nil {
			return nil, err
		}
		items := slices.Clone(call.Items)
		for _, e := range out.Successful {
			if e.Index < 0 || e.Index >= len(items) {
				return nil, fmt.Errorf("result for entry %d of %d", e.Index, len(items))
			}
			items[e.Index].Result, items[e.Index].ID = history.OK, e.ID
		}
		stored = len(out.Successful) == len(items)
		return items, nil
	})
	return stored
}

// emptyTopic reports whether the queue's subscription, if it has one, has nothing left to deliver.
func (c *caller) emptyTopic(ctx context.Context, q *sqsQueue) bool {
	if q.topic == nil {
		return true
	}
	var list struct {
		Groups []struct {
			Backlog int `json:"available_messages"`
		}
	}
	out := c.w.caller(q.topic.owner.tenant, "topic-%s", q.name).insist(ctx, request{method: http.MethodGet, path: q.topic.groups})
	return json.Unmarshal(out.body, &list) == nil && len(list.Groups) == 1 && list.Groups[0].Backlog == 0
}

func (c *caller) removeTopic(ctx context.Context, q *sqsQueue) error {
	if q.topic == nil {
		return nil
	}
	if out := c.insist(ctx, c.snsRequest(q.topic.owner, "DeleteTopic", url.Values{"TopicArn": {q.topic.arn}})); out.status != http.StatusOK {
		return fmt.Errorf("delete topic %s: %d %.300s", q.name, out.status, out.body)
	}
	return nil
}
