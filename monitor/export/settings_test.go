package export

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// variables expands a row's shorthand: entries are separated by ";", "*" is the prefix of the OTLP options, and OTEL_ is implied.
func variables(row string) (all []string) {
	for entry := range strings.SplitSeq(row, ";") {
		if entry != "" {
			all = append(all, "OTEL_"+strings.Replace(entry, "*", "EXPORTER_OTLP_", 1))
		}
	}
	return all
}

// reported returns the variables with problems, in that shorthand.
func reported(s Settings) string {
	var names []string
	for _, p := range s.Problems {
		names = append(names, strings.TrimPrefix(strings.Replace(p.Variable, otlpPrefix, "*", 1), "OTEL_"))
	}
	return strings.Join(names, ";")
}

// Parse connects nowhere, so these rows can name any address.
func TestDestinations(t *testing.T) {
	describe := func(d *Destination) string {
		if d == nil {
			return ""
		}
		text := strings.TrimPrefix(d.Protocol+" "+d.Endpoint, protocolProtobuf+" ")
		if d.tls != nil {
			text += " tls"
		}
		return text
	}
	const base, grpc = "*ENDPOINT=http://c:1;", "*PROTOCOL=grpc;"
	const toMetrics, toTraces = "http://c:1/v1/metrics", "http://c:1/v1/traces"
	for _, c := range []struct{ env, metrics, traces, problems string }{
		{"", "", "", ""},
		{"*ENDPOINT= ;*PROTOCOL=;SDK_DISABLED=", "", "", ""},
		{base, toMetrics, toTraces, ""},
		{"*ENDPOINT=https://user:secret@c/base/?q", "https://c/base/v1/metrics tls", "https://c/base/v1/traces tls", "*ENDPOINT"},
		{"*TRACES_ENDPOINT=http://t/?key", "", "http://t/", "*TRACES_ENDPOINT"},
		{grpc + "*TRACES_ENDPOINT=http://user@t:1", "", "grpc t:1", "*TRACES_ENDPOINT"},
		{base + "*TRACES_ENDPOINT=http://t:2;*METRICS_ENDPOINT=http://m/own/", "http://m/own/", "http://t:2/", ""},
		{"*TRACES_ENDPOINT=http://t/x", "", "http://t/x", ""},
		{"*ENDPOINT=c:4318", "", "", "*ENDPOINT;*ENDPOINT"},
		{base + "*TRACES_ENDPOINT=http://t:99999", toMetrics, "", "*TRACES_ENDPOINT"},
		{base + "SDK_DISABLED=TRUE", "", "", ""},
		{base + "SDK_DISABLED=1", toMetrics, toTraces, "SDK_DISABLED"},
		{base + "METRICS_EXPORTER=None", "", toTraces, ""},
		{base + "TRACES_EXPORTER=none", toMetrics, "", ""},
		{base + "METRICS_EXPORTER=prometheus", "", toTraces, ""},
		{base + "METRICS_EXPORTER=prometheus, otlp", toMetrics, toTraces, ""},
		{base + "TRACES_EXPORTER=zipkin;METRICS_EXPORTER=console,otlp", toMetrics, toTraces, "METRICS_EXPORTER;TRACES_EXPORTER"},
		{"TRACES_EXPORTER=otlp", "", "http://localhost:4318/v1/traces", ""},
		{grpc + "METRICS_EXPORTER=otlp", "grpc localhost:4317", "", ""},
		{grpc, "", "", "*ENDPOINT"},
		{base + grpc, "grpc c:1", "grpc c:1", ""},
		{base + "*PROTOCOL=GRPC;*METRICS_PROTOCOL=http/protobuf", toMetrics, "grpc c:1", ""},
		{base + grpc + "*TRACES_PROTOCOL=thrift", "grpc c:1", "grpc c:1", "*TRACES_PROTOCOL"},
		{base + "*PROTOCOL=http/json", toMetrics, "http/json " + toTraces, "*PROTOCOL"},
		{grpc + "*METRICS_ENDPOINT=https://m;*TRACES_ENDPOINT=http://[::1]", "grpc m:443 tls", "grpc [::1]:80", ""},
		{grpc + "*ENDPOINT=10.0.0.1:4317;*TRACES_INSECURE=true", "grpc 10.0.0.1:4317 tls", "grpc 10.0.0.1:4317", ""},
		{grpc + "*ENDPOINT=c:1;*INSECURE=True;*METRICS_INSECURE=false", "grpc c:1 tls", "grpc c:1", ""},
		{grpc + "*METRICS_ENDPOINT=dns:///c:1;*TRACES_ENDPOINT=unix:///run/c", "grpc dns:///c:1 tls", "grpc unix:///run/c", ""},
		{grpc + "*TRACES_ENDPOINT=ftp://c:1", "", "", "*TRACES_ENDPOINT"},
		{grpc + "*ENDPOINT=https://c:1;*INSECURE=true", "grpc c:1 tls", "grpc c:1 tls", "*INSECURE"},
		{"*TRACES_ENDPOINT=https://t/;*INSECURE=true", "", "https://t/ tls", "*INSECURE"},
	} {
		s := Parse(variables(c.env))
		if describe(s.Metrics) != c.metrics || describe(s.Traces) != c.traces || reported(s) != c.problems {
			t.Errorf("%s: metrics %q, traces %q, problems %v; want %q, %q, %q", c.env, describe(s.Metrics), describe(s.Traces), s.Problems, c.metrics, c.traces, c.problems)
		}
	}
}

// A specified variable has a value that DMS accepts, unless it is not supported, and values that DMS reports.
type specified struct {
	name, valid string
	invalid     []string
}

// specification lists the variables of the SDK and of the OTLP exporter. The tests of providers_test.go check their effects.
func specification() []specified {
	count, positive, word := []string{"-1", "ten", "1.5", "2147483648"}, []string{"0", "-1", "5s", "99999999999999999999"}, []string{"bogus"}
	all := []specified{
		{"SDK_DISABLED", "False", word},
		{"RESOURCE_ATTRIBUTES", "a=b, c = d%20e", []string{"a=b,", "a", "=b", "a=%zz", "a=%ff"}},
		{"SERVICE_NAME", "queues", []string{"\xff"}},
		{"PROPAGATORS", "tracecontext,baggage", []string{"b3", "b3multi", "jaeger", "xray", "ottrace"}},
		{"TRACES_SAMPLER", "TraceIdRatio", []string{"jaeger_remote", "parentbased_jaeger_remote", "xray"}},
		{"TRACES_SAMPLER_ARG", "0.25", []string{"2", "-0.1", "NaN", "half"}},
		{"BSP_SCHEDULE_DELAY", "100", positive},
		{"BSP_EXPORT_TIMEOUT", "0", count},
		{"BSP_MAX_QUEUE_SIZE", "4096", append(positive, "2147483647")},
		{"BSP_MAX_EXPORT_BATCH_SIZE", "2048", append(positive, "2049")},
		{"TRACES_EXPORTER", "otlp", []string{"zipkin", "console", "logging", "otlp/stdout", "prometheus"}},
		{"METRICS_EXPORTER", "otlp", []string{"console", "logging", "otlp/stdout"}},
		{"METRICS_EXEMPLAR_FILTER", "always_off", word},
		{"METRIC_EXPORT_INTERVAL", "1000", positive},
		{"METRIC_EXPORT_TIMEOUT", "0", count},
		{"*METRICS_TEMPORALITY_PREFERENCE", "LowMemory", word},
		{"*METRICS_DEFAULT_HISTOGRAM_AGGREGATION", "explicit_bucket_histogram", word},
		{"LOGS_EXPORTER", "none", []string{"otlp"}},
	}
	for _, name := range strings.Fields(`ATTRIBUTE_VALUE_LENGTH ATTRIBUTE_COUNT SPAN_ATTRIBUTE_VALUE_LENGTH SPAN_ATTRIBUTE_COUNT
		SPAN_EVENT_COUNT SPAN_LINK_COUNT EVENT_ATTRIBUTE_COUNT LINK_ATTRIBUTE_COUNT`) {
		all = append(all, specified{name + "_LIMIT", "0", count})
	}
	for _, prefix := range []string{"*", "*METRICS_", "*TRACES_"} {
		file := []string{"/absent/secret", "doc.go"}
		all = append(all,
			specified{prefix + "ENDPOINT", "http://c:1", []string{"c:1", "http://", "http://u:secret@c:x", "ftp://c", "http://a b"}},
			specified{prefix + "PROTOCOL", "grpc", word},
			specified{prefix + "INSECURE", "true", word},
			specified{prefix + "HEADERS", "a=b=,c=d%20e", []string{"a=secret,", "Bearer secret", "a b=secret", "a=secret%", "a=secret%0Ax"}},
			specified{prefix + "COMPRESSION", "GZIP", []string{"zstd"}},
			specified{prefix + "TIMEOUT", "0", count},
			specified{prefix + "CERTIFICATE", "", file},
			specified{prefix + "CLIENT_CERTIFICATE", "", file},
			specified{prefix + "CLIENT_KEY", "", file})
	}
	for _, name := range strings.Fields(`LOG_LEVEL ENTITIES CONFIG_FILE EXPERIMENTAL_CONFIG_FILE SEMCONV_STABILITY_OPT_IN
		EXPORTER_ZIPKIN_ENDPOINT EXPORTER_ZIPKIN_TIMEOUT EXPORTER_ZIPKIN_PROTOCOL EXPORTER_PROMETHEUS_HOST EXPORTER_PROMETHEUS_PORT
		*SPAN_INSECURE *METRIC_INSECURE *LOGS_ENDPOINT BLRP_SCHEDULE_DELAY LOGRECORD_ATTRIBUTE_COUNT_LIMIT GO_X_CARDINALITY_LIMIT MISSPELT`) {
		all = append(all, specified{name, "", []string{"secret"}})
	}
	return all
}

func TestEveryVariableIsAcceptedOrReported(t *testing.T) {
	const base = "*ENDPOINT=http://c:1;TRACES_SAMPLER=traceidratio;"
	for _, v := range specification() {
		if s := Parse(variables(base + v.name + "=" + v.valid)); len(s.Problems) > 0 {
			t.Errorf("%s=%s is reported: %v", v.name, v.valid, s.Problems)
		}
		for _, value := range v.invalid {
			s := Parse(variables(base + v.name + "=" + value))
			if got, _, _ := strings.Cut(reported(s), ";"); got != v.name || strings.Contains(fmt.Sprint(s.Problems), "secret") {
				t.Errorf("%s=%s gives the problems %v", v.name, value, s.Problems)
			}
			if passed := s.sdk[variables(v.name)[0]]; passed != "" {
				t.Errorf("%s=%s reaches the SDK as %q", v.name, value, passed)
			}
		}
	}
}

// The manual lists only deviations from the specification, so each variable that it names must be one of those.
func TestTheManualNamesOnlySpecifiedVariables(t *testing.T) {
	page, err := os.ReadFile("../../deploy/docs/operations/opentelemetry.md")
	if err != nil {
		t.Fatal(err)
	}
	specified := make(map[string]bool)
	for _, v := range specification() {
		specified[variables(v.name)[0]] = true
	}
	named := regexp.MustCompile(`\bOTEL_\w*[A-Z]\b`).FindAllString(string(page), -1)
	if len(named) == 0 {
		t.Error("the manual names no variable")
	}
	for _, name := range named {
		if !specified[name] {
			t.Errorf("the manual names %s, which the specification lacks", name)
		}
	}
}

func TestPropagators(t *testing.T) {
	for value, want := range map[string]bool{"": true, "TraceContext": true, "b3,tracecontext": true, "b3": true, "baggage": false, "none": false} {
		if got := Parse(variables("PROPAGATORS=" + value)).TraceContext; got != want {
			t.Errorf("%q: traceparent is read: %v, want %v", value, got, want)
		}
	}
}
