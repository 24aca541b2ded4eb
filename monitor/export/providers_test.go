package export

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// node is the providers of one node, and its log.
type node struct {
	meters  *sdkmetric.MeterProvider
	tracers *sdktrace.TracerProvider
	log     bytes.Buffer // to be read after stop
}

// startNode creates providers from variables in the shorthand of settings_test.go, and from no others.
func startNode(t *testing.T, env string) *node {
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
	for _, v := range variables(env) {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	n, before := &node{}, fmt.Sprint(os.Environ())
	own := resource.NewSchemaless(attribute.String("service.name", "dms"))
	n.meters, n.tracers = FromEnvironment().Providers(own, slog.New(slog.NewJSONHandler(&n.log, nil)))
	if fmt.Sprint(os.Environ()) != before {
		t.Error("the environment has changed")
	}
	return n
}

// record makes a measurement and a span with two attributes, events and links, each with two attributes.
func (n *node) record(t *testing.T) {
	ctx := t.Context()
	if n.tracers != nil {
		attrs := []attribute.KeyValue{attribute.String("a", "long"), attribute.String("b", "long")}
		link := trace.Link{SpanContext: trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{1}}), Attributes: attrs}
		var span trace.Span
		ctx, span = n.tracers.Tracer("test").Start(ctx, "work", trace.WithAttributes(attrs...), trace.WithLinks(link, link))
		span.AddEvent("one", trace.WithAttributes(attrs...))
		span.AddEvent("two", trace.WithAttributes(attrs...))
		span.End()
	}
	h, err := n.meters.Meter("test").Float64Histogram("duration", metric.WithExplicitBucketBoundaries(1, 2))
	if err != nil {
		t.Fatal(err)
	}
	h.Record(ctx, 1)
}

// stop flushes both signals.
func (n *node) stop(t *testing.T) {
	ctx := testkit.Context(t)
	_ = n.meters.Shutdown(ctx) // a timeout is in the log, too
	if n.tracers != nil {
		_ = n.tracers.Shutdown(ctx)
	}
}

// facts describes the first span and metric that a receiver has, as words in angle brackets.
func (r *receiver) facts() string {
	var b strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&b, "<"+format+">", args...) }
	m, s := r.received()
	add("requests %d %d", len(m), len(s))
	for _, name := range []string{"Content-Type", "Key"} {
		add("%s %s %s", name, r.header(metrics, name), r.header(traces, name))
	}
	encoding := func(s signal) string { return r.header(s, "Content-Encoding") + r.header(s, "Grpc-Encoding") }
	add("encoding %s %s", encoding(metrics), encoding(traces))
	if len(m) > 0 {
		var attrs []string
		for _, a := range m[0].Resource.Attributes {
			attrs = append(attrs, a.Key+"="+a.Value.GetStringValue())
		}
		add("resource %s", strings.Join(attrs, " "))
		if h := m[0].ScopeMetrics[0].Metrics[0].GetHistogram(); h != nil {
			add("%s", h.AggregationTemporality)
			add("exemplars %d", len(h.DataPoints[0].Exemplars))
		} else if m[0].ScopeMetrics[0].Metrics[0].GetExponentialHistogram() != nil {
			add("exponential")
		}
	}
	if len(s) > 0 {
		span := s[0].ScopeSpans[0].Spans[0]
		add("span resource %d", len(s[0].Resource.Attributes))
		add("attributes %d %s", len(span.Attributes), span.Attributes[0].Value.GetStringValue())
		add("events %d %d", len(span.Events), len(span.Events[0].Attributes))
		add("links %d %d", len(span.Links), len(span.Links[0].Attributes))
	}
	return b.String()
}

func expectFacts(t *testing.T, r *receiver, n *node, want string) {
	t.Helper()
	got := r.facts()
	for fact := range strings.SplitAfterSeq(want, ">") {
		if !strings.Contains(got, fact) {
			t.Errorf("%s is not among %s\n%s", fact, got, &n.log)
		}
	}
}

func TestVariablesTakeEffectOverBothProtocols(t *testing.T) {
	for _, c := range []struct{ env, want string }{
		{"", "<requests 1 1><resource service.name=dms><AGGREGATION_TEMPORALITY_CUMULATIVE><exemplars 1><attributes 2 long><events 2 2><links 2 2><encoding  >"},
		{"SDK_DISABLED=true", "<requests 0 0>"},
		{"RESOURCE_ATTRIBUTES=a%3D=b%2Cc,service.name=x", "<resource a==b,c service.name=x><span resource 2>"},
		{"RESOURCE_ATTRIBUTES=service.name=x;SERVICE_NAME=y", "<resource service.name=y>"},
		{"RESOURCE_ATTRIBUTES=a=b,;SERVICE_NAME=y", "<resource service.name=y><span resource 1>"},
		{"*HEADERS=key=a%20b,", "<Key a b a b>"},
		{"*HEADERS=key=all;*METRICS_HEADERS=key=m", "<Key m all>"},
		{"*HEADERS=key=all;*TRACES_HEADERS=key=t", "<Key all t>"},
		{"*COMPRESSION=GZIP;*METRICS_COMPRESSION=zstd", "<encoding gzip gzip><requests 1 1>"},
		{"*COMPRESSION=gzip;*METRICS_COMPRESSION=none", "<encoding  gzip>"},
		{"*TRACES_COMPRESSION=gzip", "<encoding  gzip>"},
		{"*TIMEOUT=0;BSP_EXPORT_TIMEOUT=0;METRIC_EXPORT_TIMEOUT=0", "<requests 1 1>"},
		{"TRACES_SAMPLER=always_off", "<requests 1 0>"},
		{"TRACES_SAMPLER=parentbased_traceidratio;TRACES_SAMPLER_ARG=0", "<requests 1 0>"},
		{"TRACES_SAMPLER=traceidratio;TRACES_SAMPLER_ARG=NaN", "<requests 1 1>"},
		{"BSP_MAX_QUEUE_SIZE=-1;BSP_MAX_EXPORT_BATCH_SIZE=-1;*TIMEOUT=-1", "<requests 1 1>"},
		{"ATTRIBUTE_COUNT_LIMIT=1;ATTRIBUTE_VALUE_LENGTH_LIMIT=2;SPAN_ATTRIBUTE_COUNT_LIMIT=x", "<attributes 1 lo>"},
		{"SPAN_ATTRIBUTE_COUNT_LIMIT=1;SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT=3;ATTRIBUTE_VALUE_LENGTH_LIMIT=2", "<attributes 1 lon>"},
		{"SPAN_EVENT_COUNT_LIMIT=1;LINK_ATTRIBUTE_COUNT_LIMIT=1", "<events 1 2><links 2 1>"},
		{"SPAN_LINK_COUNT_LIMIT=1;EVENT_ATTRIBUTE_COUNT_LIMIT=1", "<events 2 1><links 1 2>"},
		{"METRICS_EXEMPLAR_FILTER=always_off", "<exemplars 0>"},
		{"*METRICS_TEMPORALITY_PREFERENCE=Delta", "<AGGREGATION_TEMPORALITY_DELTA>"},
		{"*METRICS_DEFAULT_HISTOGRAM_AGGREGATION=base2_exponential_bucket_histogram", "<exponential>"},
	} {
		for protocol, contentType := range map[string]string{protocolGRPC: "application/grpc", protocolProtobuf: "application/x-protobuf"} {
			t.Run(protocol+" "+c.env, func(t *testing.T) {
				r := newReceiver(t, nil)
				n := startNode(t, "*ENDPOINT="+r.URL+";*PROTOCOL="+protocol+";"+c.env)
				n.record(t)
				n.stop(t)
				expectFacts(t, r, n, c.want)
				if c.env == "" {
					expectFacts(t, r, n, "<Content-Type "+contentType+" "+contentType+">")
				}
			})
		}
	}
}

func TestTracesCanBeJSON(t *testing.T) {
	r := newReceiver(t, nil)
	n := startNode(t, "*PROTOCOL=http/json;*ENDPOINT="+r.URL)
	n.record(t)
	n.stop(t)
	expectFacts(t, r, n, "<Content-Type application/x-protobuf application/json>")
}

func TestNoInvalidValueStopsANode(t *testing.T) {
	r := newReceiver(t, nil)
	for _, v := range specification() {
		for _, value := range v.invalid {
			n := startNode(t, "*ENDPOINT="+r.URL+";"+v.name+"="+value)
			n.stop(t)
			if log := n.log.String(); !strings.Contains(log, `"variable":"`+variables(v.name)[0]+`"`) || strings.Contains(log, "secret") || strings.Contains(log, "SDK\"") {
				t.Errorf("%s=%s logs %s", v.name, value, log)
			}
		}
	}
}

func TestMutualTLS(t *testing.T) {
	ca, dir := certtest.NewAuthority(t), t.TempDir()
	caFile, certFile, keyFile := filepath.Join(dir, "ca"), filepath.Join(dir, "cert"), filepath.Join(dir, "key")
	certtest.WriteFile(t, caFile, ca.PEM())
	certtest.Write(t, ca.Issue(t, "node"), certFile, keyFile)
	files := func(prefix string) string {
		return fmt.Sprintf("%[1]sCERTIFICATE=%s;%[1]sCLIENT_CERTIFICATE=%[3]s;%[1]sCLIENT_KEY=%[4]s;", prefix, caFile, certFile, keyFile)
	}
	for _, protocol := range []string{protocolGRPC, protocolProtobuf} {
		for env, want := range map[string]string{
			files("*") + "*INSECURE=true":              "<requests 1 1>",
			files("*METRICS_") + "*TRACES_TIMEOUT=100": "<requests 1 0>",
			files("*TRACES_") + "*METRICS_TIMEOUT=100": "<requests 0 1>",
		} {
			r := newReceiver(t, &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "collector")}, ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert})
			n := startNode(t, "*ENDPOINT="+r.URL+";*PROTOCOL="+protocol+";"+env)
			n.record(t)
			n.stop(t)
			expectFacts(t, r, n, want)
		}
		r := newReceiver(t, nil)
		n := startNode(t, files("*")+"*ENDPOINT="+r.URL+";*PROTOCOL="+protocol)
		n.record(t)
		n.stop(t)
		expectFacts(t, r, n, "<requests 1 1>")
		if got := reported(FromEnvironment()); got != "*CERTIFICATE;*CLIENT_CERTIFICATE;*CLIENT_KEY" {
			t.Errorf("a plaintext endpoint reports %q", got)
		}
	}
}

func TestRenewedCertificatesAreUsed(t *testing.T) {
	old, renewed, dir := certtest.NewAuthority(t), certtest.NewAuthority(t), t.TempDir()
	caFile, certFile, keyFile := filepath.Join(dir, "ca"), filepath.Join(dir, "cert"), filepath.Join(dir, "key")
	install := func(ca *certtest.Authority) {
		certtest.WriteFile(t, caFile, ca.PEM())
		certtest.Write(t, ca.Issue(t, "node"), certFile, keyFile)
	}
	for _, protocol := range []string{protocolGRPC, protocolProtobuf} {
		install(old)
		r := newReceiver(t, &tls.Config{Certificates: []tls.Certificate{renewed.Issue(t, "collector")}, ClientCAs: renewed.Pool(), ClientAuth: tls.RequireAndVerifyClientCert})
		n := startNode(t, fmt.Sprintf("*ENDPOINT=%s;*PROTOCOL=%s;*CERTIFICATE=%s;*CLIENT_CERTIFICATE=%s;*CLIENT_KEY=%s", r.URL, protocol, caFile, certFile, keyFile))
		install(renewed)
		n.record(t)
		n.stop(t)
		expectFacts(t, r, n, "<requests 1 1>")
	}
}

// The other trigger of each signal is a day away.
func TestSchedulesAndBatchSize(t *testing.T) {
	for _, spans := range []string{"BSP_SCHEDULE_DELAY=10", "BSP_SCHEDULE_DELAY=86400000;BSP_MAX_EXPORT_BATCH_SIZE=1", "BSP_SCHEDULE_DELAY=86400000;BSP_MAX_QUEUE_SIZE=1"} {
		r := newReceiver(t, nil)
		n := startNode(t, "*ENDPOINT="+r.URL+";METRIC_EXPORT_INTERVAL=10;"+spans)
		n.record(t)
		testkit.Eventually(t, func() (string, bool) {
			m, s := r.received()
			return spans, len(m) > 3 && len(s) == 1
		})
		n.stop(t)
	}
}

func TestFailuresAreLoggedOncePerSignal(t *testing.T) {
	r := newReceiver(t, nil)
	for _, env := range []string{"/reject", "/hang;*TIMEOUT=20", "/hang;*TIMEOUT=0;BSP_EXPORT_TIMEOUT=20;METRIC_EXPORT_TIMEOUT=200"} {
		n := startNode(t, "BSP_EXPORT_TIMEOUT=1000;METRIC_EXPORT_TIMEOUT=1000;*ENDPOINT="+r.URL+env)
		for range 2 {
			n.record(t)
			_ = errors.Join(n.tracers.ForceFlush(t.Context()), n.meters.ForceFlush(t.Context()))
		}
		_ = n.tracers.Shutdown(t.Context())
		_ = n.meters.Shutdown(t.Context())
		for _, signal := range []string{"metrics", "traces"} {
			if log := n.log.String(); strings.Count(log, `"level":"WARN","msg":"failed to push telemetry","signal":"`+signal) != 1 || len(log) > 4000 {
				t.Errorf("%s, %s: the log is %s", env, signal, log)
			}
		}
	}
}

func TestErrorsOfTheSDKAreLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		logSDKErrors(slog.New(slog.NewTextHandler(&log, nil)))
		for range 61 {
			otel.Handle(errors.New("broken"))
			time.Sleep(time.Second)
		}
		if lines := strings.Split(strings.TrimSpace(log.String()), "\n"); len(lines) != 2 || !strings.HasSuffix(lines[1], "err=broken suppressed=59") {
			t.Errorf("the log is %q", lines)
		}
	})
}

// The receiver has gRPC's default limit of 4 MiB per request, as a collector has.
func TestManySeriesArriveOverGRPC(t *testing.T) {
	const instruments, series = 10, 1500
	r := newReceiver(t, nil)
	n := startNode(t, "*PROTOCOL=grpc;*TIMEOUT=0;*ENDPOINT="+r.URL)
	for i := range instruments {
		c, err := n.meters.Meter("test").Int64Counter(fmt.Sprint("counter", i))
		if err != nil {
			t.Fatal(err)
		}
		for s := range series {
			c.Add(t.Context(), 1, metric.WithAttributes(attribute.String("labels", fmt.Sprintf("%400d", s))))
		}
	}
	n.stop(t)
	points := 0
	requests, _ := r.received()
	for _, request := range requests {
		for _, m := range request.ScopeMetrics[0].Metrics {
			points += len(m.GetSum().DataPoints)
		}
	}
	if points != instruments*series {
		t.Errorf("%d points arrived, want %d\n%s", points, instruments*series, &n.log)
	}
}

func TestExportersFollowNoRedirect(t *testing.T) {
	n := startNode(t, "*HEADERS=api-key=secret;*ENDPOINT="+testkit.Redirector(t).URL)
	n.record(t)
	_ = errors.Join(n.tracers.Shutdown(t.Context()), n.meters.Shutdown(t.Context()))
	if log := n.log.String(); strings.Count(log, "failed to push telemetry") != 2 {
		t.Errorf("the log is %s", log)
	}
}
