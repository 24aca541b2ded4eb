// Package sqs parses Amazon SQS requests and writes the responses. It knows both protocols, JSON and Query,
// and the rules for names, attributes and messages. It does no I/O, and knows nothing of queues but their names.
package sqs
