// Package sns implements the Amazon SNS wire protocol: requests, responses, attributes, filter policies and the format of
// delivered messages. It does no I/O. Authentication, request limits and the XML frame are shared with package sqs.
package sns
