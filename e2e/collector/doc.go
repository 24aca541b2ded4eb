// Command collector runs the OpenTelemetry Collector's OTLP receiver for TestTheCollectorReceivesMetricsAndSpans in the parent
// directory:
//
//	collector grpc|http/protobuf ADDRESS
//
// It prints "ready", and then one JSON line per span and per gauge value. It exits when its standard input closes.
// It is a separate module so that the Collector does not raise the versions of the service's dependencies.
package main
