# An Alertmanager for the rules in ../prometheus and, where alertmanager_url is set in
# dms.yaml, for the alarms of tenants, which carry the label alarm_id.
route:
  receiver: operators
  group_by: [alertname, cluster, project, queue_id]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 12h
  routes:
    - matchers: ['alarm_id != ""'] # must stay first, or a tenant's alarm can page the operators
      receiver: tenants
    - matchers: ['severity = "critical"']
      receiver: operators
      repeat_interval: 1h

inhibit_rules:
  # Loss of quorum suppresses the alerts that it causes in the same cluster.
  # Tenants choose the names and severities of their alarms, so every rule needs alarm_id = "" on both sides.
  - source_matchers: ['alertname = "DMSNoQuorum"', 'alarm_id = ""']
    target_matchers: ['alertname =~ "DMS.*"', 'alertname != "DMSNoQuorum"', 'alarm_id = ""']
    equal: [cluster, job]

receivers:
  - name: operators
    webhook_configs:
      - url: https://pager.example.com/dms
  - name: tenants
    webhook_configs:
      - url: https://pager.example.com/dms-tenants
