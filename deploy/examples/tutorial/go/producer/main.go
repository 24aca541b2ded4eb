package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func main() {
	ctx := context.Background()
	cfg, err := config.LoadDefaultConfig(ctx, config.WithRetryMaxAttempts(8)) // reads AWS_ENDPOINT_URL
	if err != nil {
		log.Fatal(err)
	}
	client := sqs.NewFromConfig(cfg)
	queue, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: aws.String("thumbnails.fifo")})
	if err != nil {
		log.Fatal(err)
	}

	for _, image := range os.Args[1:] {
		// Every retry has the same deduplication ID, so DMS stores the message once.
		_, err := client.SendMessage(ctx, &sqs.SendMessageInput{
			QueueUrl: queue.QueueUrl, MessageBody: &image, MessageGroupId: &image, MessageDeduplicationId: &image,
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("sent", image)
	}
}
