// Package aws serves the actions of Amazon SQS, SNS and STS on one endpoint. Packages sqs and sns define their wire formats.
//
// The REST API has routes for SQS queues too. They call this package's exported methods, so both APIs share validation and
// permission checks.
package aws
