# Three nodes of DMS behind Envoy. Clients reach it at port 443, and health checks use each
# node's admin listener.
static_resources:
  listeners:
    - name: dms
      address: {socket_address: {address: 0.0.0.0, port_value: 443}}
      filter_chains:
        - transport_socket:
            name: envoy.transport_sockets.tls
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
              common_tls_context:
                alpn_protocols: [h2, http/1.1]
                tls_certificates:
                  - certificate_chain: {filename: /etc/envoy/dms.pem}
                    private_key: {filename: /etc/envoy/dms.key}
          filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: dms
                use_remote_address: true # adds X-Forwarded-For: name this machine in api.trusted_proxies
                normalize_path: false # signatures are for the path that clients sent
                route_config:
                  virtual_hosts:
                    - name: dms
                      domains: ["*"]
                      routes:
                        - match: {prefix: /admin/v1/backup}
                          route: {cluster: nodes, timeout: 0s, idle_timeout: 3600s} # a restore waits for replication
                        - match: {prefix: /}
                          route:
                            cluster: nodes
                            timeout: 0s # event streams last up to an hour
                            idle_timeout: 90s # long polls last up to 60 s
                            retry_policy:
                              # Retry only requests that no node has started to process.
                              retry_on: connect-failure,refused-stream
                              num_retries: 2
                              retry_host_predicate:
                                - name: envoy.retry_host_predicates.previous_hosts
                                  typed_config:
                                    "@type": type.googleapis.com/envoy.extensions.retry.host.previous_hosts.v3.PreviousHostsPredicate
                http_filters:
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  clusters:
    - name: nodes
      type: STATIC
      connect_timeout: 2s
      # A failed health check closes idle connections only. Keepalive probes end the active ones to a
      # host that is down; requests to a process that hangs last until idle_timeout.
      upstream_connection_options:
        tcp_keepalive: {keepalive_time: 2, keepalive_interval: 2, keepalive_probes: 3}
      lb_policy: LEAST_REQUEST
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          common_http_protocol_options: {idle_timeout: 60s} # shorter than api.keep_idle
          explicit_http_config: {http_protocol_options: {}}
      health_checks:
        - timeout: 2s
          interval: 2s
          unhealthy_threshold: 2
          healthy_threshold: 1
          http_health_check: {path: /readyz}
      load_assignment:
        cluster_name: nodes
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: 10.0.0.1, port_value: 8080}}, health_check_config: {port_value: 9090}}
              - endpoint: {address: {socket_address: {address: 10.0.0.2, port_value: 8080}}, health_check_config: {port_value: 9090}}
              - endpoint: {address: {socket_address: {address: 10.0.0.3, port_value: 8080}}, health_check_config: {port_value: 9090}}
