package export

import (
	"compress/gzip"
	"context"
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	collectormetrics "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	collectortrace "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	metricspb "go.opentelemetry.io/proto/otlp/metrics/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// receiver accepts OTLP over HTTP and gRPC on one loopback port.
type receiver struct {
	*httptest.Server

	mu      sync.Mutex
	headers map[signal]http.Header // of the last request
	metrics []*metricspb.ResourceMetrics
	traces  []*tracepb.ResourceSpans
}

type metricsService struct {
	collectormetrics.UnimplementedMetricsServiceServer
	*receiver
}

func (s metricsService) Export(_ context.Context, r *collectormetrics.ExportMetricsServiceRequest) (*collectormetrics.ExportMetricsServiceResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.metrics = append(s.metrics, r.ResourceMetrics...)
	return &collectormetrics.ExportMetricsServiceResponse{}, nil
}

type traceService struct {
	collectortrace.UnimplementedTraceServiceServer
	*receiver
}

func (s traceService) Export(_ context.Context, r *collectortrace.ExportTraceServiceRequest) (*collectortrace.ExportTraceServiceResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.traces = append(s.traces, r.ResourceSpans...)
	return &collectortrace.ExportTraceServiceResponse{}, nil
}

// newReceiver serves plaintext if config is nil. The path /reject fails, and /hang never responds.
func newReceiver(t *testing.T, config *tls.Config) *receiver {
	r := &receiver{headers: make(map[signal]http.Header)}
	rpc := grpc.NewServer()
	collectormetrics.RegisterMetricsServiceServer(rpc, metricsService{receiver: r})
	collectortrace.RegisterTraceServiceServer(rpc, traceService{receiver: r})
	r.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		s := traces
		if strings.Contains(req.URL.Path, "metrics") {
			s = metrics
		}
		r.mu.Lock()
		r.headers[s] = req.Header.Clone()
		r.mu.Unlock()
		switch {
		case strings.HasPrefix(req.Header.Get("Content-Type"), "application/grpc"):
			rpc.ServeHTTP(w, req)
		case strings.HasPrefix(req.URL.Path, "/reject"):
			http.Error(w, strings.Repeat("no ", 10_000), http.StatusBadRequest)
		case strings.HasPrefix(req.URL.Path, "/hang"):
			_, _ = io.Copy(io.Discard, req.Body)
			<-req.Context().Done()
		case req.Header.Get("Content-Type") == "application/x-protobuf":
			if err := r.decode(s, req); err != nil {
				t.Error(err)
			}
		}
	}))
	r.Config.ErrorLog = log.New(io.Discard, "", 0) // some handshakes are meant to fail
	if config != nil {
		r.TLS, r.EnableHTTP2 = config, true
		r.StartTLS()
	} else {
		r.Config.Protocols = new(http.Protocols)
		r.Config.Protocols.SetHTTP1(true)
		r.Config.Protocols.SetUnencryptedHTTP2(true)
		r.Start()
	}
	t.Cleanup(r.Close)
	return r
}

func (r *receiver) decode(s signal, req *http.Request) (err error) {
	var in io.Reader = req.Body
	if req.Header.Get("Content-Encoding") == "gzip" {
		if in, err = gzip.NewReader(in); err != nil {
			return err
		}
	}
	body, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	if s == metrics {
		var m collectormetrics.ExportMetricsServiceRequest
		if err = proto.Unmarshal(body, &m); err == nil {
			_, err = metricsService{receiver: r}.Export(req.Context(), &m)
		}
		return err
	}
	var m collectortrace.ExportTraceServiceRequest
	if err = proto.Unmarshal(body, &m); err == nil {
		_, err = traceService{receiver: r}.Export(req.Context(), &m)
	}
	return err
}

func (r *receiver) header(s signal, name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.headers[s].Get(name)
}

func (r *receiver) received() ([]*metricspb.ResourceMetrics, []*tracepb.ResourceSpans) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.metrics, r.traces
}
