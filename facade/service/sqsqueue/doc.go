// Package sqsqueue holds the rules of SQS queues that the SQS API, the REST API and definitions files share: the defaults of a new
// queue, the effect of changed attributes, and which queue can be a dead-letter queue. It does no I/O and checks no permissions.
package sqsqueue
