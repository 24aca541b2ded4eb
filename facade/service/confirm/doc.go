// Package confirm asks the endpoints of SNS subscriptions over HTTP for their consent, and verifies the tokens that they return.
// The SNS API and definitions files share it.
package confirm
