package snstopic

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"

	"dms/facade/aws/awserr"
	"dms/facade/service/sqsqueue"
	"dms/mapping/domain"
)

const maxName = 256

var topicName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.fifo)?$`)

func validName(name string) bool { return len(name) <= maxName && topicName.MatchString(name) }

func isFIFO(name string) bool { return strings.HasSuffix(name, sqsqueue.FIFO) }

// ARN names a topic.
type ARN struct{ Region, Account, Topic string }

func (a ARN) String() string { return "arn:aws:sns:" + a.Region + ":" + a.Account + ":" + a.Topic }

const groupIDPrefix = "g-"

// SubscriptionARN returns the ARN of a topic's consumer group.
func SubscriptionARN(topicARN string, group domain.GroupID) string {
	return topicARN + ":" + strings.TrimPrefix(string(group), groupIDPrefix)
}

// ParseARN parses the value of a parameter. SubscriptionArn must name a subscription, and every other parameter a topic.
func ParseARN(name, value string) (topic ARN, subscription domain.GroupID, err error) {
	shape := "arn:aws:sns:REGION:ACCOUNT:TOPIC"
	if name == "SubscriptionArn" {
		shape += ":UUID"
	}
	parts := strings.SplitN(value, ":", 8)
	valid := len(parts) == strings.Count(shape, ":")+1 && parts[0] == "arn" && parts[2] == "sns" && validName(parts[5])
	if valid && len(parts) == 7 {
		subscription, err = domain.ParseGroupID(groupIDPrefix + parts[6])
	}
	if !valid || err != nil {
		return ARN{}, "", awserr.Invalid(name, "expected %s, got %q", shape, value)
	}
	return ARN{Region: parts[3], Account: parts[4], Topic: parts[5]}, subscription, nil
}

// GroupName names the group that delivers to a queue. Names are unique in a topic, so concurrent Subscribe calls are idempotent.
func GroupName(queue string) string {
	sum := sha256.Sum256([]byte(queue))
	return "sns-" + hex.EncodeToString(sum[:14])
}

// SequenceNumber formats the position of a message in a FIFO topic.
func SequenceNumber(sequence uint64) string { return fmt.Sprintf("%020d", sequence) }

// ValidQueueName reports whether a queue can have this name.
func ValidQueueName(name string) bool { return sqsqueue.CheckName(name, isFIFO(name)) == nil }
