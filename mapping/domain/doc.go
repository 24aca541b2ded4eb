// Package domain has the service's vocabulary and the rules for its values. It does no I/O, and knows neither HTTP nor JetStream.
package domain
