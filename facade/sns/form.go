package sns

import (
	"encoding/base64"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dms/facade/aws"
	"dms/facade/aws/awserr"
	"dms/facade/service/snstopic"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

// form holds the parameters of a request, or of one list element. aws.Read has limited their number, and no method copies a
// value or allocates by an index that the client has chosen.
type form []parameter

type parameter struct{ name, value string }

func newForm(values url.Values) form {
	f := make(form, 0, len(values))
	for name := range values {
		f = append(f, parameter{name, values.Get(name)})
	}
	return f
}

func (f form) lookup(name string) (string, bool) {
	for _, p := range f {
		if p.name == name {
			return p.value, true
		}
	}
	return "", false
}

// Get returns a parameter, or "" if it is absent.
func (f form) Get(name string) string {
	value, _ := f.lookup(name)
	return value
}

// elements returns the elements NAME.member.N or NAME.entry.N, ordered by N. Clients use both spellings for maps.
func (f form) elements(name string) ([]form, error) {
	byIndex := make(map[uint64]form)
	for _, p := range f {
		first, rest, nested := strings.Cut(p.name, ".")
		if first != name || !nested {
			continue
		}
		kind, rest, _ := strings.Cut(rest, ".")
		digits, field, _ := strings.Cut(rest, ".")
		index, err := strconv.ParseUint(digits, 10, 32)
		if err != nil || kind != "member" && kind != "entry" {
			return nil, awserr.Invalid(p.name, "expected %s.member.N or %s.entry.N", name, name)
		}
		if _, repeated := byIndex[index].lookup(field); repeated {
			return nil, awserr.Invalid(p.name, "given twice")
		}
		byIndex[index] = append(byIndex[index], parameter{field, p.value})
	}
	if len(byIndex) == 0 {
		return nil, nil
	}
	all := make([]form, 0, len(byIndex))
	for _, index := range slices.Sorted(maps.Keys(byIndex)) {
		all = append(all, byIndex[index])
	}
	return all, nil
}

func (f form) Strings(name string) (all []string, err error) {
	elements, err := f.elements(name)
	for _, e := range elements {
		all = append(all, e.Get(""))
	}
	return all, err
}

func (f form) pairs(name, key, value string) (map[string]string, error) {
	elements, err := f.elements(name)
	all := make(map[string]string, len(elements))
	for _, e := range elements {
		if _, repeated := all[e.Get(key)]; repeated {
			return nil, awserr.Invalid(name, "the key %q is given twice", e.Get(key))
		}
		all[e.Get(key)] = e.Get(value)
	}
	return all, err
}

// Attributes returns the attributes of CreateTopic or Subscribe.
func (f form) Attributes() (map[string]string, error) { return f.pairs("Attributes", "key", "value") }

// Attribute returns the attribute of SetTopicAttributes or SetSubscriptionAttributes.
func (f form) Attribute() map[string]string {
	return map[string]string{f.Get("AttributeName"): f.Get("AttributeValue")}
}

// Tags returns the validated tags, if there are any.
func (f form) Tags() (sqsqueue.Tags, error) {
	tags, err := f.pairs("Tags", "Key", "Value")
	switch {
	case err != nil || len(tags) == 0:
		return nil, err
	case len(tags) > domain.MaxSQSTags:
		return nil, awserr.ErrTooManyTags
	}
	return tags, sqsqueue.Tags(tags).Check()
}

// Endpoint validates the protocol of Subscribe and returns the endpoint.
func (f form) Endpoint() (string, error) {
	switch protocol, endpoint := f.Get("Protocol"), f.Get(snstopic.Endpoint); {
	case protocol == "sqs" && snstopic.IsURL(endpoint):
		return "", awserr.Invalid(snstopic.Endpoint, "%q is not the ARN of an SQS queue in this account", endpoint)
	case protocol == "sqs":
		return endpoint, nil
	case !snstopic.IsHTTPProtocol(protocol):
		return "", awserr.Invalid("Protocol", "DMS does not support the protocol %q; use sqs, http or https", protocol)
	case !strings.HasPrefix(endpoint, protocol+"://"):
		return "", awserr.Invalid(snstopic.Endpoint, "must match the protocol %q: start it with %s://", protocol, protocol)
	default:
		return endpoint, nil
	}
}

// List is written also if it is empty, because clients index into results without checking.
type List[T any] struct {
	Members []T `xml:"member"`
}

func (l *List[T]) Add(member T) { l.Members = append(l.Members, member) }

// TopicResult is the result of CreateTopic, and an element of TopicList.
type TopicResult struct{ TopicArn string }

type TopicList struct {
	Topics    List[TopicResult]
	NextToken string `xml:",omitempty"`
}

type SubscribeResult struct{ SubscriptionArn string }

type ListedSubscription struct{ SubscriptionArn, TopicArn, Owner, Protocol, Endpoint string }

// SubscriptionList is the result of ListSubscriptions and ListSubscriptionsByTopic.
type SubscriptionList struct {
	Subscriptions List[ListedSubscription]
	NextToken     string `xml:",omitempty"`
}

type Tag struct{ Key, Value string }

type TagList struct{ Tags List[Tag] }

// PublishResult is the result of Publish, and an element of BatchResult.
type PublishResult struct {
	ID             string `xml:"Id,omitempty"`
	MessageID      string `xml:"MessageId"`
	SequenceNumber string `xml:",omitempty"`
}

type BatchResult struct {
	Successful List[PublishResult]
	Failed     List[aws.Failed]
}

// AttributesResult is the result of GetTopicAttributes and GetSubscriptionAttributes.
type AttributesResult struct {
	Entries []attributeEntry `xml:"Attributes>entry"`
}

type attributeEntry struct {
	Key   string `xml:"key"`
	Value string `xml:"value"`
}

func newAttributesResult(all map[string]string) (r AttributesResult) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		r.Entries = append(r.Entries, attributeEntry{name, all[name]})
	}
	return r
}

// PageSize is the maximum number of elements in a list of topics or subscriptions.
const PageSize = 100

// NextToken encodes the sort key at which the next page starts.
func NextToken(key string) string { return base64.URLEncoding.EncodeToString([]byte(key)) }

// PageStart returns the sort key in the NextToken parameter, or "" for the first page.
func (f form) PageStart() (string, error) {
	key, err := base64.URLEncoding.DecodeString(f.Get("NextToken"))
	if err != nil {
		return "", awserr.Invalid("NextToken", "not a token of an earlier response")
	}
	return string(key), nil
}
