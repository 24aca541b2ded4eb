# Scrapes three nodes, evaluates rules.yml and sends alerts to Alertmanager.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
  external_labels:
    dms: http://127.0.0.1:8080 # URL of the service, for links to its runbook

rule_files:
  - rules.yml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]

scrape_configs:
  - job_name: dms
    static_configs:
      # The admin listeners of the nodes.
      - targets: ["10.0.0.1:9090", "10.0.0.2:9090", "10.0.0.3:9090"]
        # labels: {cluster: paris} # tells the clusters apart, if there are several
