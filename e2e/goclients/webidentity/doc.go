// Package webidentity tests the AWS SDK for Go with only a token file. TestWebIdentityClients in package e2e runs it.
package webidentity
