package sns

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"

	"dms/facade/sqs"
)

// List is written also if it is empty, because clients index into results without checking.
type List[T any] struct {
	Members []T `xml:"member"`
}

// Add appends an element.
func (l *List[T]) Add(member T) { l.Members = append(l.Members, member) }

// TopicResult is the result of CreateTopic, and an element of TopicList.
type TopicResult struct{ TopicArn string }

// TopicList is the result of ListTopics.
type TopicList struct {
	Topics    List[TopicResult]
	NextToken string `xml:",omitempty"`
}

// SubscribeResult is the result of Subscribe.
type SubscribeResult struct{ SubscriptionArn string }

// ListedSubscription is an element of SubscriptionList.
type ListedSubscription struct{ SubscriptionArn, TopicArn, Owner, Protocol, Endpoint string }

// SubscriptionList is the result of ListSubscriptions and ListSubscriptionsByTopic.
type SubscriptionList struct {
	Subscriptions List[ListedSubscription]
	NextToken     string `xml:",omitempty"`
}

// Tag is an element of TagList.
type Tag struct{ Key, Value string }

// TagList is the result of ListTagsForResource.
type TagList struct{ Tags List[Tag] }

// PublishResult is the result of Publish, and an element of BatchResult.
type PublishResult struct {
	ID             string `xml:"Id,omitempty"`
	MessageID      string `xml:"MessageId"`
	SequenceNumber string `xml:",omitempty"`
}

// BatchResult is the result of PublishBatch.
type BatchResult struct {
	Successful List[PublishResult]
	Failed     List[sqs.Failed]
}

// AttributesResult is the result of GetTopicAttributes and GetSubscriptionAttributes.
type AttributesResult struct {
	Entries []attributeEntry `xml:"Attributes>entry"`
}

type attributeEntry struct {
	Key   string `xml:"key"`
	Value string `xml:"value"`
}

func attributesResult(all map[string]string) (r AttributesResult) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r.Entries = append(r.Entries, attributeEntry{name, all[name]})
	}
	return r
}

// SequenceNumber formats the position of a message in a FIFO topic.
func SequenceNumber(sequence uint64) string { return fmt.Sprintf("%020d", sequence) }

// PageSize is the maximum number of elements in a list of topics or subscriptions.
const PageSize = 100

// NextToken encodes the sort key at which the next page starts.
func NextToken(key string) string { return base64.URLEncoding.EncodeToString([]byte(key)) }

// PageStart returns the sort key in the NextToken parameter, or "" for the first page.
func (f Form) PageStart() (string, error) {
	key, err := base64.URLEncoding.DecodeString(f.Get("NextToken"))
	if err != nil {
		return "", Invalid("NextToken", "not a token of an earlier response")
	}
	return string(key), nil
}
