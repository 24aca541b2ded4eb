package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestAnSQSQueueWhoseTagsAreRefusedIsNotMade(t *testing.T) {
	t.Parallel()
	many := make(map[string]string)
	for i := range 51 {
		many[fmt.Sprint(i)] = ""
	}
	c := sqsClient(0)
	for name, tags := range map[string]map[string]string{"sqs-long-tag": {strings.Repeat("k", 129): ""}, "sqs-many-tags": many} {
		_, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name, Tags: tags})
		wantCode(t, err, "InvalidParameterValue")
		_, err = c.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: &name})
		wantCode(t, err, missingQueue)
	}
}
