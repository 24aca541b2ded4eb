// Package goclients tests SNS with the AWS SDK for Go and with gocloud.dev. TestSNSClientsInGo in the parent directory runs it.
// It is a separate module so that these libraries do not raise the versions of the service's dependencies.
package goclients
