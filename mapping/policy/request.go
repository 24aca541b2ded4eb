package policy

import (
	"encoding/json"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"dms/mapping/domain"
	"dms/tenancy"
)

// The principals as which DMS itself delivers messages.
const (
	topicService = "sns.amazonaws.com"
	queueService = "sqs.amazonaws.com"
)

// A Request is an action with the facts that statements can test. Empty facts are absent. A subscription of another project stores
// the JSON of the request that created it.
type Request struct {
	Action Action `json:"-"`
	// Account is the caller's account, or for a delivery that of its source. From is its project, unless that owns the policy.
	Account string            `json:"account"`
	From    tenancy.ProjectID `json:"from"`
	// ARNs are those of the caller's user and roles, and Session that of its temporary credentials.
	ARNs    []string `json:"arns,omitempty"`
	Session string   `json:"session,omitempty"`
	// Service and SourceARN are set for a delivery.
	Service, SourceARN string `json:"-"`

	Address netip.Addr `json:"address,omitzero"`
	Secure  bool       `json:"secure,omitempty"`
	Time    time.Time  `json:"-"`
	// Protocol and Endpoint describe a subscription; see SetEndpoint.
	Protocol string `json:"protocol,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`

	onTopic bool
}

// Delivery returns the request with which a subscription or a target stores messages from the named queue or topic.
func Delivery(account, source string, now time.Time) Request {
	r := Request{Action: Send, Account: account, Service: queueService, SourceARN: ARN(account, source), Secure: true, Time: now}
	if strings.HasPrefix(source, domain.TopicPrefix) {
		r.Service = topicService
	}
	return r
}

// SubscriberRequest repeats the request that domain.GroupTarget.Subscriber holds.
func SubscriberRequest(stored string, now time.Time) (Request, error) {
	r := Request{Action: Receive, Time: now}
	err := json.Unmarshal([]byte(stored), &r)
	return r, err
}

// SetEndpoint describes the subscription of a URL, or of a queue's ARN.
func (r *Request) SetEndpoint(endpoint string) {
	scheme, _, _ := strings.Cut(endpoint, ":")
	if r.Protocol, r.Endpoint = strings.ToLower(scheme), withoutRegion(endpoint); r.Protocol == "arn" {
		r.Protocol = "sqs"
	}
}

// Principal names the caller.
func (r *Request) Principal() string {
	if len(r.ARNs) == 0 {
		return r.Service
	}
	return r.ARNs[0]
}

// ARN returns the ARN by which policies know a queue or a topic. It has no region, because clients choose theirs freely.
func ARN(account, name string) string {
	if topic, ok := strings.CutPrefix(name, domain.TopicPrefix); ok {
		return "arn:aws:sns::" + account + ":" + topic
	}
	return "arn:aws:sqs::" + account + ":" + name
}

var queueOrTopicARN = regexp.MustCompile(`^arn:[\w-]{1,32}:(sqs|sns):[\w-]{0,32}:([0-9]{12}):([\w-]{1,256}(?:\.fifo)?)$`)

// ParseARN returns the arguments of ARN for the ARN of one queue or topic, which can have any region.
func ParseARN(text string) (account, name string, ok bool) {
	parts := queueOrTopicARN.FindStringSubmatch(text)
	switch {
	case parts == nil:
		return "", "", false
	case parts[1] == "sns":
		return parts[2], domain.TopicPrefix + parts[3], true
	}
	return parts[2], parts[3], true
}

// SplitARN returns the account and the name in a result of ARN.
func SplitARN(arn string) (account, name string) {
	return accountOf(arn), arn[strings.LastIndexByte(arn, ':')+1:]
}

// UserARN returns the ARN of an access key, or of a user of an identity provider, whose name is PROVIDER/SUBJECT.
func UserARN(account, name string) string { return "arn:aws:iam::" + account + ":user/" + name }

// RootARN returns the ARN of a whole account.
func RootARN(account string) string { return "arn:aws:iam::" + account + ":root" }

// RoleARN returns the ARN of a role.
func RoleARN(account, role string) string { return "arn:aws:iam::" + account + ":role/" + role }

// SessionARN returns the ARN of temporary credentials.
func SessionARN(account string, roles []tenancy.Role, session string) string {
	names := make([]string, len(roles))
	for i, role := range roles {
		names[i] = string(role)
	}
	return "arn:aws:sts::" + account + ":assumed-role/" + strings.Join(names, "+") + "/" + session
}

// withoutRegion gives an ARN, or a pattern for ARNs, the partition and the region of ARN. It returns other texts unchanged.
func withoutRegion(text string) string {
	parts := strings.SplitN(text, ":", 5)
	if len(parts) < 5 || parts[0] != "arn" {
		return text
	}
	if parts[1] != "*" {
		parts[1] = "aws"
	}
	if parts[3] != "*" {
		parts[3] = ""
	}
	return strings.Join(parts, ":")
}

// accountOf returns the account number that a text is, or that an ARN has. It returns "" if there is none, or only a wildcard.
func accountOf(text string) string {
	if parts := strings.SplitN(text, ":", 6); len(parts) == 6 && parts[0] == "arn" {
		text = parts[4]
	}
	if len(text) != 12 || strings.Trim(text, "0123456789") != "" {
		return ""
	}
	return text
}
