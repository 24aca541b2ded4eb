package sqs

import (
	"dms/facade/aws"
	"dms/facade/service/sqsqueue"
)

// The fields of requests and responses, as the JSON protocol names them.

// OfQueue is the field that names the queue of a request.
type OfQueue struct {
	QueueURL string `json:"QueueUrl"`
}

// URL is the URL of the queue, "" if the request does not name one.
func (q OfQueue) URL() string { return q.QueueURL }

type CreateQueueInput struct {
	QueueName  string
	Attributes sqsqueue.Attributes
	Tags       sqsqueue.Tags
}

// QueueInput has the fields of requests about a queue that have few others.
type QueueInput struct {
	OfQueue
	QueueName      string // of GetQueueUrl
	AttributeNames []string
	Attributes     sqsqueue.Attributes
	Tags           sqsqueue.Tags
	TagKeys        []string
	Account        string `json:"QueueOwnerAWSAccountId"`
}

type ListInput struct {
	OfQueue
	QueueNamePrefix string
	MaxResults      *sqsqueue.Int
	NextToken       string
}

type QueueURL struct {
	QueueUrl string //nolint:revive,staticcheck // as clients know it
}

type QueueList struct {
	QueueUrls []string `json:",omitempty" xml:"QueueUrl"`
	NextToken string   `json:",omitempty" xml:",omitempty"`
}

type SourceList struct {
	QueueUrls []string `json:"queueUrls" xml:"QueueUrl"`
	NextToken string   `json:",omitempty" xml:",omitempty"`
}

type QueueAttributes struct {
	Attributes sqsqueue.Attributes `json:",omitempty" xml:"Attribute"`
}

type QueueTags struct {
	Tags sqsqueue.Tags `json:",omitempty" xml:"Tag"`
}

// SendInput is a message to send, by itself or in a batch.
type SendInput struct {
	OfQueue
	ID                      string `json:"Id"` // in a batch
	MessageBody             string
	DelaySeconds            *sqsqueue.Int
	MessageAttributes       sqsqueue.MessageAttributes
	MessageSystemAttributes sqsqueue.MessageAttributes
	MessageGroupID          *string `json:"MessageGroupId"`
	DeduplicationID         *string `json:"MessageDeduplicationId"`
}

type SentMessage struct {
	ID                           string `json:"Id,omitempty" xml:"Id,omitempty"`
	MessageID                    string `json:"MessageId" xml:"MessageId"`
	MD5OfMessageBody             string
	MD5OfMessageAttributes       string `json:",omitempty" xml:",omitempty"`
	MD5OfMessageSystemAttributes string `json:",omitempty" xml:",omitempty"`
	SequenceNumber               string `json:",omitempty" xml:",omitempty"`
}

type ReceiveInput struct {
	OfQueue
	MaxNumberOfMessages         *sqsqueue.Int
	VisibilityTimeout           *sqsqueue.Int
	WaitTimeSeconds             *sqsqueue.Int
	AttributeNames              []string
	MessageSystemAttributeNames []string
	MessageAttributeNames       []string
	AttemptID                   string `json:"ReceiveRequestAttemptId"`
}

type ReceivedMessages struct {
	Messages []ReceivedMessage `json:",omitempty" xml:"Message"`
}

type ReceivedMessage struct {
	MessageID              string `json:"MessageId" xml:"MessageId"`
	ReceiptHandle          string
	MD5OfBody              string
	Body                   string
	Attributes             sqsqueue.Attributes        `json:",omitempty" xml:"Attribute"`
	MD5OfMessageAttributes string                     `json:",omitempty" xml:",omitempty"`
	MessageAttributes      sqsqueue.MessageAttributes `json:",omitempty" xml:"MessageAttribute"`
}

// HandleInput is a message to delete or to hide, by itself or in a batch.
type HandleInput struct {
	OfQueue
	ID                string `json:"Id"`
	ReceiptHandle     string
	VisibilityTimeout *sqsqueue.Int
}

// BatchInput are the entries of a batch.
type BatchInput[T any] struct {
	OfQueue
	Entries []T
}

// Done is an entry of a batch that had its effect.
type Done struct {
	ID string `json:"Id" xml:"Id"`
}

type SendResult struct {
	Successful []SentMessage `json:",omitempty" xml:"SendMessageBatchResultEntry"`
	Failed     []aws.Failed  `json:",omitempty" xml:"BatchResultErrorEntry"`
}

type DeleteResult struct {
	Successful []Done       `json:",omitempty" xml:"DeleteMessageBatchResultEntry"`
	Failed     []aws.Failed `json:",omitempty" xml:"BatchResultErrorEntry"`
}

type ChangeResult struct {
	Successful []Done       `json:",omitempty" xml:"ChangeMessageVisibilityBatchResultEntry"`
	Failed     []aws.Failed `json:",omitempty" xml:"BatchResultErrorEntry"`
}

// PermissionInput has the fields of AddPermission and RemovePermission.
type PermissionInput struct {
	OfQueue
	Label    string
	Accounts []string `json:"AWSAccountIds"`
	Actions  []string
}

// MoveInput has the fields of requests about tasks that move messages.
type MoveInput struct {
	SourceArn                    string
	DestinationArn               string
	MaxNumberOfMessagesPerSecond *sqsqueue.Int
	MaxResults                   *sqsqueue.Int
}

type TaskHandle struct {
	TaskHandle string
}

// MovedMessages is the response to CancelMessageMoveTask.
type MovedMessages struct {
	Moved int64 `json:"ApproximateNumberOfMessagesMoved" xml:"ApproximateNumberOfMessagesMoved"`
}

type MoveTasks struct {
	Results []MoveTask `json:",omitempty" xml:"ListMessageMoveTasksResultEntry"`
}

type MoveTask struct {
	TaskHandle       string `json:",omitempty" xml:",omitempty"`
	Status           string
	SourceArn        string
	DestinationArn   string `json:",omitempty" xml:",omitempty"`
	Rate             int    `json:"MaxNumberOfMessagesPerSecond,omitzero" xml:"MaxNumberOfMessagesPerSecond,omitempty"`
	Moved            int64  `json:"ApproximateNumberOfMessagesMoved" xml:"ApproximateNumberOfMessagesMoved"`
	ToMove           int64  `json:"ApproximateNumberOfMessagesToMove" xml:"ApproximateNumberOfMessagesToMove"`
	FailureReason    string `json:",omitempty" xml:",omitempty"`
	StartedTimestamp int64
}
