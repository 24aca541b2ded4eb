// Package api tests the REST, SQS and SNS APIs, the console and monitoring against real nodes. It has only tests.
package api
