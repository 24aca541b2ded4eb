package snstopic

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"dms/facade/aws/awserr"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

type delivery struct {
	filter                   *filter // nil matches everything
	raw, fifo, pending       bool
	bodyProtocol             string // set if a body policy must see the text for HTTP subscribers
	topicARN, unsubscribeURL string
	signature                signature // set in a copy that renders one message
}

// Compile prepares a subscription for the topic's coordinator.
func (v Service) Compile(group domain.GroupRef, topic domain.Mode, attributes map[string]string) (domain.Subscription, error) {
	s := Subscription(attributes).InAccount(v.Accounts.Of(group.Project))
	d, err := s.Compile(group.Group, topic)
	switch {
	case err != nil || s[signMessages] != "true" || s.IsHTTP() || s[RawMessageDelivery] == "true":
		return d, err
	case v.Keys == nil:
		return nil, awserr.Invalid(signMessages, "this service has no signing key")
	}
	return signedDelivery{d.(*delivery), v.Keys, cmp.Or(v.PublicURL, s[baseURL])}, nil
}

// Compile prepares the subscription's filter and its unsigned format.
func (s Subscription) Compile(group domain.GroupID, topic domain.Mode) (domain.Subscription, error) {
	f, err := parseFilter(s[FilterPolicy], s[FilterPolicyScope])
	if err != nil {
		return nil, err
	}
	d := &delivery{
		filter: f, raw: s[RawMessageDelivery] == "true", fifo: topic == domain.FIFO, topicARN: s[topicARN],
		unsubscribeURL: unsubscribeURL(s[baseURL], s.ARN(group)), pending: s.Pending(),
	}
	if s.IsHTTP() && s[FilterPolicyScope] == scopeBody {
		d.bodyProtocol = s.Protocol()
	}
	return d, nil
}

func unsubscribeURL(base, subscriptionARN string) string {
	return base + "/?Action=Unsubscribe&SubscriptionArn=" + subscriptionARN
}

// ReasonUnconfirmed is the reason why a pending subscription gets no message.
const ReasonUnconfirmed = "the subscription is pending confirmation"

// Evaluate implements domain.Subscription.
func (d *delivery) Evaluate(ctx context.Context, payload []byte, explain bool) (domain.Verdict, error) {
	switch {
	case d.pending: // so it neither retains messages in the topic, nor gets them later
		return domain.Verdict{Reason: ReasonUnconfirmed}, nil
	case d.filter == nil:
		return domain.Verdict{Matches: true}, nil
	case d.bodyProtocol != "":
		payload = payloadFor(d.bodyProtocol, payload)
	}
	return d.filter.evaluate(ctx, payload, explain)
}

// Render implements domain.Subscription.
func (d *delivery) Render(m domain.Published, target domain.Mode) (domain.Message, error) {
	in, err := sqsqueue.ReadContent(m.Payload)
	if err != nil {
		return domain.Message{}, err
	}
	out := sqsqueue.Content{Trace: in.Trace}
	switch {
	case target == domain.FIFO: // a message sent through REST has no deduplication ID
		out.GroupID, out.DeduplicationID = in.GroupID, cmp.Or(in.DeduplicationID, string(m.ID))
	case !d.fifo:
		out.GroupID = in.GroupID
	}
	if d.raw {
		out.Body, out.Attributes = in.Body, in.Attributes
	} else {
		n := newNotification(m, in, d.topicARN, d.unsubscribeURL)
		n.signature = d.signature
		if d.fifo {
			n.SequenceNumber = SequenceNumber(m.Sequence)
		}
		out.Body = jsonText(n)
	}
	payload, err := storedCopy(out, d.raw)
	return domain.Message{Payload: payload, GroupKey: out.GroupID}, err
}

// Original implements domain.Reversible. Only an envelope can contain its own message's ID, so any other copy is raw.
func (*delivery) Original(payload []byte, id domain.MessageID, groupKey string) []byte {
	c, err := sqsqueue.ReadContent(payload)
	if err != nil {
		return payload
	}
	var n notification
	if json.Unmarshal([]byte(c.Body), &n) == nil && n.Type == "Notification" && n.MessageID == string(id) {
		c.Body, c.Subject = n.Message, n.Subject
		for name, a := range n.MessageAttributes {
			c.Attributes[name] = a.attribute()
		}
	}
	c.GroupID = groupKey
	if original, err := c.Payload(); err == nil {
		return original
	}
	return payload
}

// storedCopy returns the payload of a copy for a queue. Unless it is raw, its body is an envelope.
func storedCopy(c sqsqueue.Content, raw bool) ([]byte, error) {
	payload, err := c.Payload()
	if !raw && len(payload) > maxEscapedEnvelope {
		return c.ObjectPayload()
	}
	return payload, err
}

// maxEscapedEnvelope is about the largest message that a queue stores. As a string, an envelope escapes its message twice, so a quote
// takes four bytes. A larger one is stored as an object.
const maxEscapedEnvelope = 2 << 20

// escapeForXML escapes the characters that JSON permits and XML does not, so that an envelope is intact in both SQS protocols.
var escapeForXML = strings.NewReplacer("\ufffe", `\ufffe`, "\uffff", `\uffff`)

// notification is the envelope. For queues it is unsigned by default, because some libraries accept only certificates that Amazon hosts.
type notification struct {
	Type           string
	MessageID      string `json:"MessageId"`
	SequenceNumber string `json:",omitempty"`
	TopicArn       string
	Subject        string `json:",omitempty"`
	Message        string
	Timestamp      string
	signature
	UnsubscribeURL    string
	MessageAttributes map[string]typedValue `json:",omitempty"`
}

type typedValue struct{ Type, Value string }

func (v typedValue) attribute() sqsqueue.MessageAttribute {
	if value, err := base64.StdEncoding.DecodeString(v.Value); err == nil && strings.HasPrefix(v.Type, "Binary") {
		return sqsqueue.MessageAttribute{DataType: v.Type, BinaryValue: value}
	}
	return sqsqueue.MessageAttribute{DataType: v.Type, StringValue: &v.Value}
}

func timestamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

func newNotification(m domain.Published, c sqsqueue.Content, topicARN, unsubscribeURL string) notification {
	n := notification{
		Type: "Notification", MessageID: string(m.ID), TopicArn: topicARN, Subject: c.Subject, Message: c.Body,
		Timestamp: timestamp(m.Sent), UnsubscribeURL: unsubscribeURL,
		MessageAttributes: make(map[string]typedValue, len(c.Attributes)),
	}
	for name, a := range c.Attributes {
		if a.StringValue != nil {
			n.MessageAttributes[name] = typedValue{a.DataType, *a.StringValue}
		} else {
			n.MessageAttributes[name] = typedValue{a.DataType, base64.StdEncoding.EncodeToString(a.BinaryValue)}
		}
	}
	return n
}

// jsonText encodes a value of this package, which cannot fail.
func jsonText(v any) string {
	text, _ := sqsqueue.Marshal(v)
	return escapeForXML.Replace(string(text))
}
