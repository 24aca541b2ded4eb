package export

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"dms/tenancy/base/tlsreload"

	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// pointsPerRequest keeps a request of metrics below 4 MiB, which a collector accepts over gRPC by default.
const pointsPerRequest = 4000

// Providers creates the SDK's providers, and logs invalid settings. The variables can override the resource attributes in own. A signal
// whose exporter cannot be created is not pushed. The tracer provider is nil unless traces are pushed.
func (s Settings) Providers(own *resource.Resource, log *slog.Logger, options ...sdkmetric.Option) (meters *sdkmetric.MeterProvider, tracers *sdktrace.TracerProvider) {
	for _, p := range s.Problems {
		log.Warn("invalid or unsupported OpenTelemetry variable", "variable", p.Variable, "problem", p.Reason)
	}
	logSDKErrors(log)
	res := resource.NewSchemaless(append(own.Attributes(), s.Resource...)...)
	showOnly(s.sdk, func() {
		if exporter, failures, ok := open(s.Metrics, "metrics", log, (*Destination).metricExporter); ok {
			reader := sdkmetric.NewPeriodicReader(loggedMetrics{exporter, failures}, sdkmetric.WithMaxExportBatchSize(pointsPerRequest))
			options = append(options, sdkmetric.WithReader(reader))
		}
		meters = sdkmetric.NewMeterProvider(append(options, sdkmetric.WithResource(res))...)
		if exporter, failures, ok := open(s.Traces, "traces", log, (*Destination).spanExporter); ok {
			tracers = sdktrace.NewTracerProvider(sdktrace.WithBatcher(loggedSpans{exporter, failures}), sdktrace.WithResource(res))
		}
	})
	return meters, tracers
}

// open creates the exporter of a destination, which may be nil, and logs the result.
func open[E any](d *Destination, signal string, log *slog.Logger, create func(*Destination) (E, error)) (exporter E, failures *errorLog, ok bool) {
	if d == nil {
		return exporter, nil, false
	}
	log = log.With("signal", signal, "protocol", d.Protocol, "endpoint", d.Endpoint)
	exporter, err := create(d)
	if err != nil {
		log.Warn("failed to create the OTLP exporter; the signal is not pushed", "err", err)
		return exporter, nil, false
	}
	log.Info("pushing telemetry over OTLP", "tls", d.tls != nil)
	return exporter, &errorLog{log: log, message: "failed to push telemetry"}, true
}

func (d *Destination) metricExporter() (sdkmetric.Exporter, error) {
	if d.Protocol == protocolGRPC {
		return otlpmetricgrpc.New(context.Background(), otlpmetricgrpc.WithEndpoint(d.Endpoint),
			otlpmetricgrpc.WithHeaders(d.headers), otlpmetricgrpc.WithTLSCredentials(d.credentials()))
	}
	return otlpmetrichttp.New(context.Background(), otlpmetrichttp.WithEndpointURL(d.Endpoint),
		otlpmetrichttp.WithHeaders(d.headers), otlpmetrichttp.WithHTTPClient(d.httpClient(metrics)))
}

func (d *Destination) spanExporter() (sdktrace.SpanExporter, error) {
	if d.Protocol == protocolGRPC {
		return otlptracegrpc.New(context.Background(), otlptracegrpc.WithEndpoint(d.Endpoint),
			otlptracegrpc.WithHeaders(d.headers), otlptracegrpc.WithTLSCredentials(d.credentials()))
	}
	encoding := otlptracehttp.EncodingProtobuf
	if d.Protocol == protocolJSON {
		encoding = otlptracehttp.EncodingJSON
	}
	return otlptracehttp.New(context.Background(), otlptracehttp.WithEndpointURL(d.Endpoint), otlptracehttp.WithEncoding(encoding),
		otlptracehttp.WithHeaders(d.headers), otlptracehttp.WithHTTPClient(d.httpClient(traces)))
}

func (d *Destination) credentials() credentials.TransportCredentials {
	if d.tls == nil {
		return insecure.NewCredentials()
	}
	return reloadedCredentials{credentials.NewTLS(d.tls.Current()), d.tls}
}

// reloadedCredentials use the current certificates for each connection.
type reloadedCredentials struct {
	credentials.TransportCredentials
	config *tlsreload.Config
}

func (c reloadedCredentials) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return credentials.NewTLS(c.config.Current()).ClientHandshake(ctx, authority, conn)
}

func (c reloadedCredentials) Clone() credentials.TransportCredentials { return c }

// defaultTimeout is the default of OTEL_EXPORTER_OTLP_TIMEOUT.
const defaultTimeout = 10 * time.Second

// httpClient replaces the exporter's own client, which would send the configured headers to the destination of a redirect.
// It runs within showOnly, so the variables that it reads are valid.
func (d *Destination) httpClient(s signal) *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	client := &http.Client{
		Transport: transport, Timeout: defaultTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	if d.tls != nil {
		client.Transport = d.tls.Transport(transport)
	}
	if ms, err := strconv.Atoi(cmp.Or(os.Getenv(otlpPrefix+string(s)+"_TIMEOUT"), os.Getenv(otlpPrefix+"TIMEOUT"))); err == nil {
		client.Timeout = time.Duration(ms) * time.Millisecond
	}
	return client
}
