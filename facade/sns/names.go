package sns

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"

	"dms/facade/sqs"
	"dms/mapping/domain"
	"dms/tenancy"
)

const maxName = 256

var topicName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.fifo)?$`)

func validName(name string) bool { return len(name) <= maxName && topicName.MatchString(name) }

func isFIFO(name string) bool { return strings.HasSuffix(name, sqs.FIFO) }

// Accounts holds the account numbers that replace those derived from project IDs. It is nil except in development.
type Accounts map[tenancy.ProjectID]string

// Of returns the account number of a project.
func (a Accounts) Of(project tenancy.ProjectID) string {
	return cmp.Or(a[project], sqs.Account(string(project)))
}

// ARN names a topic.
type ARN struct{ Region, Account, Topic string }

func (a ARN) String() string { return "arn:aws:sns:" + a.Region + ":" + a.Account + ":" + a.Topic }

const groupIDPrefix = "g-"

// SubscriptionARN returns the ARN of a topic's consumer group.
func SubscriptionARN(topicARN string, group domain.GroupID) string {
	return topicARN + ":" + strings.TrimPrefix(string(group), groupIDPrefix)
}

// ARN parses a parameter. SubscriptionArn must name a subscription, and every other parameter a topic.
func (f Form) ARN(name string) (topic ARN, subscription domain.GroupID, err error) {
	shape := "arn:aws:sns:REGION:ACCOUNT:TOPIC"
	if name == "SubscriptionArn" {
		shape += ":UUID"
	}
	parts := strings.SplitN(f.Get(name), ":", 8)
	valid := len(parts) == strings.Count(shape, ":")+1 && parts[0] == "arn" && parts[2] == "sns" && validName(parts[5])
	if valid && len(parts) == 7 {
		subscription, err = domain.ParseGroupID(groupIDPrefix + parts[6])
	}
	if !valid || err != nil {
		return ARN{}, "", Invalid(name, "expected %s, got %q", shape, f.Get(name))
	}
	return ARN{Region: parts[3], Account: parts[4], Topic: parts[5]}, subscription, nil
}

// GroupName returns the name of the group that delivers to a queue. Group names are unique within a topic, which makes
// concurrent Subscribe calls idempotent.
func GroupName(queue string) string {
	sum := sha256.Sum256([]byte(queue))
	return "sns-" + hex.EncodeToString(sum[:14])
}
