# Rules for the operator of the service. Tenants have alarms of their own.
#
# The figures of queues come from the one node that watches. When that changes, two nodes
# may export them for a moment, so they are taken together with max and never with sum.
#
# Who watches several clusters gives the nodes of each a label "cluster". Links to the
# runbook need the external label "dms", the URL of a service: see prometheus.yml.
groups:
  - name: dms-queues
    rules:
      - record: dms:group_messages_available:max
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_messages_available)
      - record: dms:group_oldest_message_age_seconds:max
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_oldest_message_age_seconds)
      - record: dms:queue_retention_seconds:max
        expr: max by (cluster, project, queue_id, queue) (dms_queue_retention_seconds)
      # A negative time is a guess that came too late: messages expire already.
      - record: dms:group_time_to_expiry_seconds:min
        expr: dms:queue_retention_seconds:max - on (cluster, project, queue_id, queue) group_right () dms:group_oldest_message_age_seconds:max
      - record: dms:queue_produced_messages:rate5m
        expr: max by (cluster, project, queue_id, queue) (rate(dms_queue_produced_messages_total[5m]))
      - record: dms:group_consumed_messages:rate5m
        expr: max by (cluster, project, queue_id, queue, group_id, group) (rate(dms_group_consumed_messages_total[5m]))
      - record: dms:project_quota_used:ratio
        expr: max by (cluster, project) (dms_project_stored_bytes) / max by (cluster, project) (dms_project_quota_bytes)

      - alert: DMSBacklogOld
        expr: dms:group_oldest_message_age_seconds:max > on (cluster, project, queue_id, queue) group_left () clamp_max(dms:queue_retention_seconds:max / 2, 12 * 3600)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of queue {{ $labels.queue }} has not settled a message for {{ $value | humanizeDuration }}"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsbacklogold"
      - alert: DMSMessagesAboutToExpire
        expr: dms:group_time_to_expiry_seconds:min < on (cluster, project, queue_id, queue) group_left () clamp_max(dms:queue_retention_seconds:max / 4, 6 * 3600)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of queue {{ $labels.queue }} loses messages to expiry in {{ $value | humanizeDuration }}"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsmessagesabouttoexpire"
      - alert: DMSGrowingWithoutConsumer
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_growing_without_consumer) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of queue {{ $labels.queue }} grows and nobody consumes"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsgrowingwithoutconsumer"
      - alert: DMSConsumerStuck
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_stuck_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of queue {{ $labels.queue }} has messages and has settled none for {{ $value | humanizeDuration }}"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsconsumerstuck"
      - alert: DMSDeadLetters
        expr: max by (cluster, project, queue_id, queue, group_id, group) (increase(dms_group_dead_letters_made_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} of queue {{ $labels.queue }} makes dead letters"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsdeadletters"
      - alert: DMSQuotaNearlyUsed
        expr: dms:project_quota_used:ratio > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Project {{ $labels.project }} has used {{ $value | humanizePercentage }} of its bytes"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsquotanearlyused"

  - name: dms-cluster
    rules:
      - record: dms:requests:rate5m
        expr: sum by (cluster, job) (rate(http_server_request_duration_seconds_count[5m]))
      - record: dms:errors:ratio_rate5m
        expr: |
          (sum by (cluster, job) (rate(http_server_request_duration_seconds_count{http_response_status_code=~"5.."}[5m])) or 0 * dms:requests:rate5m)
            / (dms:requests:rate5m > 0)
      - record: dms:send_duration_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (cluster, job, le) (rate(messaging_client_operation_duration_seconds_bucket{messaging_operation_name="send"}[5m])))

      - alert: DMSNodeDown
        expr: up{job="dms"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} does not answer"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnodedown"
      - alert: DMSNodeNotReady
        expr: dms_node_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} runs and does not serve"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnodenotready"
      - alert: DMSNoQuorum
        expr: max by (cluster, job) (dms_node_meta_quorum) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no leader: nothing is stored"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnoquorum"
      - alert: DMSReplicasBehind
        expr: sum by (cluster, job) (dms_node_replicas{state=~"behind|offline"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas are not up to date"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsreplicasbehind"
      - alert: DMSNobodyWatches
        expr: (max by (cluster, job) (dms_monitor_watching) or on (cluster, job) 0 * max by (cluster, job) (up{job="dms"})) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node samples queues: alarms of tenants are blind"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnobodywatches"
      - alert: DMSSamplesStale
        expr: time() - max by (cluster, job) (dms_monitor_pass_timestamp_seconds) > 120
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The latest sample of queues is {{ $value | humanizeDuration }} old"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmssamplesstale"
      - alert: DMSNotificationsGivenUp
        expr: sum by (cluster, job) (increase(dms_alarm_notifications_total{result="given_up"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Notifications of tenants' alarms were given up"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnotificationsgivenup"
      - alert: DMSRequestsShed
        expr: sum by (cluster, job, instance, class) (rate(dms_node_requests_shed_total{reason="node_full"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} refuses requests of class {{ $labels.class }}"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsrequestsshed"
      - alert: DMSErrorRatio
        expr: dms:errors:ratio_rate5m > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests fail"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmserrorratio"
      - alert: DMSSendsSlow
        expr: dms:send_duration_seconds:p99_5m > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One send of a hundred takes longer than a second"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmssendsslow"
      - alert: DMSDiskSlow
        expr: histogram_quantile(0.9, sum by (cluster, job, instance, le) (rate(dms_node_sync_duration_seconds_bucket[10m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of node {{ $labels.instance }} takes more than half a second to sync a few bytes"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsdiskslow"
      - alert: DMSReplicaDamaged
        expr: dms_node_scrub_findings_total{state="found"} - ignoring(state) dms_node_scrub_findings_total{state="repaired"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} has {{ $value }} damaged replicas that are not rebuilt"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsreplicadamaged"
      - alert: DMSRecordUnreadable
        expr: max by (cluster, job, record) (dms_node_record_unreadable) > 0
        labels: {severity: critical}
        annotations:
          summary: "The record of {{ $labels.record }} cannot be read, so that it cannot be used"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsrecordunreadable"
      - alert: DMSClockWrong
        expr: abs(dms_node_clock_behind_seconds) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsclockwrong"
      - alert: DMSStoreNearlyFull
        expr: dms_node_store_used_bytes / dms_node_store_limit_bytes > 0.85
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} has used {{ $value | humanizePercentage }} of what it may store"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsstorenearlyfull"
      - alert: DMSLogsNearlyUsed
        expr: dms_node_raft_groups / dms_node_raft_groups_limit > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} carries {{ $value | humanizePercentage }} of the queues and groups that it can"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmslogsnearlyused"
      - alert: DMSDiskNearlyFull
        expr: dms_node_disk_free_bytes < 0.15 * dms_node_store_limit_bytes
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of node {{ $labels.instance }} has {{ $value | humanize1024 }}B left"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsdisknearlyfull"
      - alert: DMSSeriesDropped
        expr: max by (cluster, job, level) (dms_series_dropped) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of level {{ $labels.level }} are not exported"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsseriesdropped"
