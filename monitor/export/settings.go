package export

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// Settings are the valid OTEL_* variables.
type Settings struct {
	// Metrics and Traces are nil for a signal that is not pushed.
	Metrics, Traces *Destination
	// Resource has the attributes that the variables set. The last of a key counts.
	Resource []attribute.KeyValue
	// TraceContext is set if requests continue the trace in their traceparent header.
	TraceContext bool
	Problems     []Problem

	sdk map[string]string // the variables that the SDK may see
}

// FromEnvironment is Parse for the variables of the process.
func FromEnvironment() Settings {
	processEnvironment.Lock()
	defer processEnvironment.Unlock()
	return Parse(os.Environ())
}

// Parse validates NAME=value entries. It reads the certificate files that they name, and connects nowhere.
func Parse(variables []string) Settings {
	e := newEnvironment(variables)
	s := Settings{Resource: e.resource(), sdk: e.forSDK()}
	propagators := e.list("OTEL_PROPAGATORS", "tracecontext", "baggage", "none")
	s.TraceContext = len(propagators) == 0 || slices.Contains(propagators, "tracecontext")
	s.Metrics, s.Traces = e.destination(metrics), e.destination(traces)
	if e.parse("OTEL_SDK_DISABLED", oneOf("true", "false")) == "true" {
		s.Metrics, s.Traces = nil, nil
	} else {
		e.reportMissingEndpoint(s)
	}
	e.reportUnread()
	s.Problems = e.problems
	slices.SortStableFunc(s.Problems, func(a, b Problem) int { return strings.Compare(a.Variable, b.Variable) })
	return s
}

func (e *environment) resource() (attrs []attribute.KeyValue) {
	if list := e.get("OTEL_RESOURCE_ATTRIBUTES"); list != "" {
		var err error
		if attrs, err = parseAttributes(list); err != nil {
			e.report("OTEL_RESOURCE_ATTRIBUTES", "ignored: %v", err)
		}
	}
	if name := e.get("OTEL_SERVICE_NAME"); !utf8.ValidString(name) {
		e.report("OTEL_SERVICE_NAME", "ignored: the value is not UTF-8")
	} else if name != "" {
		attrs = append(attrs, attribute.String("service.name", name))
	}
	return attrs
}

// forSDK returns the valid variables among those that the SDK applies.
func (e *environment) forSDK() map[string]string {
	valid := make(map[string]string)
	for name, p := range sdkVariables() {
		valid[name] = e.parse(name, p)
	}
	ignore := func(name, format string, args ...any) {
		e.report(name, format, args...)
		delete(valid, name)
	}
	if valid["OTEL_TRACES_SAMPLER_ARG"] != "" && !strings.HasSuffix(valid["OTEL_TRACES_SAMPLER"], "traceidratio") {
		ignore("OTEL_TRACES_SAMPLER_ARG", "ignored: OTEL_TRACES_SAMPLER is not traceidratio or parentbased_traceidratio")
	}
	queue, _ := strconv.Atoi(valid["OTEL_BSP_MAX_QUEUE_SIZE"]) // 0 if unset
	batch, _ := strconv.Atoi(valid["OTEL_BSP_MAX_EXPORT_BATCH_SIZE"])
	if queue = cmp.Or(queue, sdktrace.DefaultMaxQueueSize); batch > queue {
		ignore("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "ignored: %d exceeds OTEL_BSP_MAX_QUEUE_SIZE, which is %d", batch, queue)
	}
	for name := range e.values {
		// The experimental switches of the Go SDK are outside the specification.
		if strings.HasPrefix(name, "OTEL_GO_X_") && name != "OTEL_GO_X_CARDINALITY_LIMIT" {
			valid[name] = e.get(name)
		}
	}
	return valid
}

// reportMissingEndpoint reports exporter options that have no effect because no variable names a collector.
func (e *environment) reportMissingEndpoint(s Settings) {
	if s.Metrics != nil || s.Traces != nil || e.values["OTEL_METRICS_EXPORTER"] != "" && e.values["OTEL_TRACES_EXPORTER"] != "" {
		return
	}
	configured := false
	for name := range e.values {
		if strings.HasPrefix(name, otlpPrefix) && e.read[name] {
			if strings.HasSuffix(name, "_ENDPOINT") {
				return
			}
			configured = true
		}
	}
	if configured {
		e.report(otlpPrefix+"ENDPOINT", "not set, so nothing is pushed and the other %s* variables have no effect", otlpPrefix)
	}
}

// reportUnread reports all remaining variables, so that none is ignored silently.
func (e *environment) reportUnread() {
	for name, value := range e.values {
		reason := "not supported"
		switch {
		case e.read[name], name == "OTEL_LOGS_EXPORTER" && strings.EqualFold(value, "none"):
			continue
		case strings.Contains(name, "_LOGS_"), strings.HasPrefix(name, "OTEL_BLRP_"), strings.HasPrefix(name, "OTEL_LOGRECORD_"):
			reason += "; DMS writes its log to standard error"
		case name == "OTEL_LOG_LEVEL":
			reason += "; use the setting log.level"
		case name == "OTEL_GO_X_CARDINALITY_LIMIT":
			reason += "; use the setting monitoring.series_limit"
		case strings.HasPrefix(name, "OTEL_EXPORTER_PROMETHEUS_"):
			reason += "; /metrics is served on admin.listen"
		}
		e.report(name, "ignored: %s", reason)
	}
}
