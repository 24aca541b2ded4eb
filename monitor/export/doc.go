// Package export configures the OpenTelemetry SDK from the standard OTEL_* variables, and creates the OTLP exporters.
//
// The SDK reads the environment itself, but panics on some values, logs malformed headers with their secrets, and departs
// from the specification in several places. This package therefore validates every variable, and shows the SDK only the
// valid ones.
package export
