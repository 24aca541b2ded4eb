package main

import (
	"context"
	"crypto/rand"
	"log"
	mathrand "math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// Under load only the first queue is consumed, so the second carries its messages through every step of a scenario.
var queues = []string{"consumed", "kept"}

// client uses the SQS API with the key FIRSTKEY, whose secret is in the file "secret".
type client struct {
	endpoints []string
	urls      map[string]*string // by queue name
}

// with calls f for a queue on a random endpoint. It only logs an error, because the callers try again.
func (c client) with(queue string, f func(context.Context, *sqs.Client, *string) error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	api := sqs.New(sqs.Options{
		BaseEndpoint: &c.endpoints[mathrand.IntN(len(c.endpoints))], Region: "local-1", RetryMaxAttempts: 1,
		Credentials: credentials.NewStaticCredentialsProvider("FIRSTKEY", words("secret")[0], ""),
	})
	var err error
	if c.urls[queue] != nil {
		err = f(ctx, api, c.urls[queue])
	} else if created, failed := api.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &queue}); failed == nil {
		c.urls[queue] = created.QueueUrl
	} else {
		err = failed
	}
	if err != nil {
		log.Print(err)
		time.Sleep(time.Second)
	}
}

func send(ctx context.Context, api *sqs.Client, url *string) error {
	body := rand.Text()
	_, err := api.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: url, MessageBody: &body})
	if err == nil {
		record("sent", body)
	}
	return err
}

func receive(ctx context.Context, api *sqs.Client, url *string) error {
	got, err := api.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: url, MaxNumberOfMessages: 10})
	if err != nil || len(got.Messages) == 0 {
		return err
	}
	var entries []types.DeleteMessageBatchRequestEntry
	for _, m := range got.Messages {
		record("received", *m.Body)
		entries = append(entries, types.DeleteMessageBatchRequestEntry{Id: new(rand.Text()), ReceiptHandle: m.ReceiptHandle})
	}
	_, err = api.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: url, Entries: entries})
	return err
}

func (c client) load() {
	for ; ; time.Sleep(time.Second) {
		for _, queue := range queues {
			c.with(queue, send)
		}
		c.with(queues[0], receive)
	}
}

func (c client) drain() {
	for end := time.Now().Add(10 * time.Minute); ; {
		sent, received, missing := words("sent"), make(map[string]bool), 0
		for _, body := range words("received") {
			received[body] = true
		}
		for _, body := range sent {
			if !received[body] {
				missing++
			}
		}
		if missing == 0 && len(sent) > 0 {
			log.Printf("all %d accepted messages were received", len(sent))
			return
		}
		if time.Now().After(end) {
			log.Fatalf("%d of %d accepted messages were not received", missing, len(sent))
		}
		for _, queue := range queues {
			c.with(queue, receive)
		}
	}
}

// words returns the words of a file, which may not exist yet.
func words(file string) []string {
	text, _ := os.ReadFile(file)
	return strings.Fields(string(text))
}
