# An Alertmanager for the rules in ../prometheus and, where alertmanager_url is set in
# dms.yaml, for the alarms of tenants, which carry the label alarm_id.
route:
  receiver: operators
  group_by: [alertname, project, queue_id]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 12h
  routes:
    - matchers: ['alarm_id != ""']
      receiver: tenants
    - matchers: ['severity = "critical"']
      receiver: operators
      repeat_interval: 1h

inhibit_rules:
  # Loss of quorum suppresses the alerts that it causes.
  - source_matchers: ['alertname = "DMSNoQuorum"']
    target_matchers: ['alertname =~ "DMS.*"', 'alertname != "DMSNoQuorum"']
    equal: [job]

receivers:
  - name: operators
    webhook_configs:
      - url: https://pager.example.com/dms
  - name: tenants
    webhook_configs:
      - url: https://pager.example.com/dms-tenants
