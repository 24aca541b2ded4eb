# An OpenTelemetry Collector that receives and forwards metrics and traces. Set
# OTEL_EXPORTER_OTLP_ENDPOINT=http://collector:4318 in the environment of each node. For gRPC, use port 4317
# and set OTEL_EXPORTER_OTLP_PROTOCOL=grpc. For several clusters, set OTEL_RESOURCE_ATTRIBUTES=cluster=NAME.
receivers:
  otlp:
    protocols:
      grpc:
        endpoint: 0.0.0.0:4317
      http:
        endpoint: 0.0.0.0:4318

processors:
  memory_limiter:
    check_interval: 1s
    limit_mib: 512
  batch: {}

exporters:
  prometheusremotewrite:
    endpoint: https://metrics.example.com/api/v1/write
    resource_to_telemetry_conversion:
      enabled: true
  otlphttp:
    endpoint: https://traces.example.com

service:
  pipelines:
    metrics:
      receivers: [otlp]
      processors: [memory_limiter, batch]
      exporters: [prometheusremotewrite]
    traces:
      receivers: [otlp]
      processors: [memory_limiter, batch]
      exporters: [otlphttp]
