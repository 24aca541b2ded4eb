package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func resize(image string) error {
	if !slices.Contains(os.Args[1:], strings.TrimPrefix(path.Ext(image), ".")) {
		return errors.New("unsupported format")
	}
	fmt.Println("resizing", image)
	time.Sleep(3 * time.Second)
	return nil
}

// handleNext waits for one message and processes it.
func handleNext(ctx context.Context, client *sqs.Client, queue *string) error {
	received, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 5})
	if err != nil || len(received.Messages) == 0 {
		return err
	}
	image, receipt := *received.Messages[0].Body, received.Messages[0].ReceiptHandle
	hideFor := func(seconds int32) error {
		_, err := client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{
			QueueUrl: queue, ReceiptHandle: receipt, VisibilityTimeout: seconds,
		})
		return err
	}

	job := make(chan error, 1)
	go func() { job <- resize(image) }()
	for {
		select {
		case <-time.After(2 * time.Second):
			if err := hideFor(10); err != nil { // extend
				return err
			}
		case err := <-job:
			if err != nil {
				fmt.Printf("failed %s: %v\n", image, err)
				return hideFor(0) // fail
			}
			_, err = client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: queue, ReceiptHandle: receipt}) // acknowledge
			if err == nil {
				fmt.Println("done", image)
			}
			return err
		}
	}
}

func main() {
	ctx := context.Background()
	cfg, err := config.LoadDefaultConfig(ctx) // reads AWS_ENDPOINT_URL
	if err != nil {
		log.Fatal(err)
	}
	client := sqs.NewFromConfig(cfg)
	queue, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: aws.String("thumbnails.fifo")})
	if err != nil {
		log.Fatal(err)
	}

	// A signal ends the loop. It does not cancel ctx, so the current message is finished.
	stopping, cancel := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer cancel()
	for stopping.Err() == nil {
		if err := handleNext(ctx, client, queue.QueueUrl); err != nil {
			log.Print(err) // DMS redelivers an unacknowledged message
			time.Sleep(time.Second)
		}
	}
	fmt.Println("stopped")
}
