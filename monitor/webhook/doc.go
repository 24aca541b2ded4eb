// Package webhook sends requests to URLs that tenants choose: a Sender for alarm notifications, and a Pusher for the messages of HTTP
// targets. Tenants must not reach the operator's network, so both connect only to public addresses and to those that the operator allows.
package webhook
