// Package domain has the vocabulary of the service: queues, groups, messages, deliveries and errors,
// with the rules for their values. It does no I/O, and knows neither HTTP nor JetStream.
package domain
