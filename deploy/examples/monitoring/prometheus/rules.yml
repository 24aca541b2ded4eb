# Recording and alerting rules for operators. Tenants define their own alarms through the API.
#
# Queue metrics come from the monitoring leader. During a leader change two nodes may export
# them briefly, so aggregate them with max, never with sum.
#
# The labels identify projects and groups by ID. Summaries look up their names in dms_project_info and dms_group_info.
#
# To monitor several clusters, add a "cluster" label to each target. Runbook links need the
# external label "dms", set to the service URL: see prometheus.yml.
groups:
  - name: dms-queues
    rules:
      - record: dms:group_messages_available:max
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_messages_available)
      - record: dms:group_oldest_message_age_seconds:max
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_oldest_message_age_seconds)
      - record: dms:queue_retention_seconds:max
        expr: max by (cluster, project, queue_id, queue) (dms_queue_retention_seconds)
      # The age is an estimate. A negative result means that messages are already expiring.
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
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has a message that has waited {{ $value | humanizeDuration }}
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsbacklogold"
      - alert: DMSMessagesAboutToExpire
        expr: dms:group_time_to_expiry_seconds:min < on (cluster, project, queue_id, queue) group_left () clamp_max(dms:queue_retention_seconds:max / 4, 6 * 3600)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has unconsumed messages that expire in {{ $value | humanizeDuration }}
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsmessagesabouttoexpire"
      - alert: DMSMessagesExpired
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_recently_expired) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has lost {{ $value }} messages to expiry in the last 15 minutes
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsmessagesexpired"
      - alert: DMSMessagesDiscarded
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_recently_discarded) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has discarded {{ $value }} messages in the last 15 minutes
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsmessagesdiscarded"
      - alert: DMSGrowingWithoutConsumer
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_growing_without_consumer) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has a growing backlog and no consumer
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsgrowingwithoutconsumer"
      - alert: DMSConsumerStuck
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_stuck_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has had unacknowledged messages for {{ $value | humanizeDuration }}
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsconsumerstuck"
      - alert: DMSKeyBlocked
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_blocked_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has had a group key blocked by a failing message for {{ $value | humanizeDuration }}
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmskeyblocked"
      - alert: DMSMessageKeepsFailing
        # A group that acknowledges nothing has the alert DMSConsumerStuck.
        expr: |
          max by (cluster, project, queue_id, queue, group_id, group) (dms_group_messages_failing) > 0
            unless max by (cluster, project, queue_id, queue, group_id, group) (dms_group_stuck_seconds) > 600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has {{ $value }} messages that keep failing
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsmessagekeepsfailing"
      - alert: DMSFallingBehind
        expr: max by (cluster, project, queue_id, queue, group_id, group) (dms_group_growing_seconds) > 900
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has been falling behind for {{ $value | humanizeDuration }}
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsfallingbehind"
      - alert: DMSDeadLetters
        expr: max by (cluster, project, queue_id, queue, group_id, group) (increase(dms_group_dead_letters_made_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with printf "dms_group_info{project=%q, group_id=%q}" $labels.project $labels.group_id | query }}{{ first . | label "name" }}
            {{- else }}Group {{ $labels.group }} of queue {{ $labels.queue }}{{ end }}
            has new dead letters
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsdeadletters"
      - alert: DMSProjectRateLimited
        expr: sum by (cluster, project) (rate(dms_project_requests_total{result="rate_limited"}[5m])) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            Project
            {{ with printf "dms_project_info{project=%q}" $labels.project | query }}{{ first . | label "name" }}{{ else }}{{ $labels.project }}{{ end }}
            has exceeded its rate quota for an hour
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsprojectratelimited"
      - alert: DMSQuotaNearlyUsed
        expr: dms:project_quota_used:ratio > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Project
            {{ with printf "dms_project_info{project=%q}" $labels.project | query }}{{ first . | label "name" }}{{ else }}{{ $labels.project }}{{ end }}
            has used {{ $value | humanizePercentage }} of its storage quota
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsquotanearlyused"

  - name: dms-cluster
    rules:
      - record: dms:requests:rate5m
        expr: sum by (cluster, job) (rate(http_server_request_duration_seconds_count{job="dms"}[5m]))
      # DMS.10250006 is the 503 of a frozen project, which the operator intends. In SQS and SNS it has no code of its own, and counts.
      - record: dms:errors:ratio_rate5m
        expr: |
          (sum by (cluster, job) (rate(http_server_request_duration_seconds_count{job="dms",http_response_status_code=~"5..",dms_error_code!="DMS.10250006"}[5m])) or 0 * dms:requests:rate5m)
            / (dms:requests:rate5m > 0)
      - record: dms:send_duration_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (cluster, job, le) (rate(messaging_client_operation_duration_seconds_bucket{job="dms",messaging_operation_name="send"}[5m])))

      - alert: DMSNodeDown
        # A node that pushes over OTLP has no "up" series. It counts as down for an hour after its last push.
        expr: |
          up{job="dms"} == 0
            or (max by (cluster, job, instance) (last_over_time(dms_node_ready{job="dms"}[1h]))
              unless on (cluster, job, instance) (dms_node_ready or last_over_time(up{job="dms"}[2h])))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} is unreachable"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnodedown"
      - alert: DMSNodeNotReady
        expr: dms_node_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is running but not ready"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnodenotready"
      - alert: DMSNoQuorum
        expr: max by (cluster, job) (dms_node_meta_quorum) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The cluster has lost quorum and has no leader"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnoquorum"
      - alert: DMSReplicasBehind
        expr: sum by (cluster, job) (dms_node_replicas{state=~"behind|offline"}) > 0 unless on (cluster, job) ALERTS{alertname="DMSNodeDown"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas are lagging or offline"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsreplicasbehind"
      - alert: DMSReplicaLag
        # A node that is down also lags, but has its own alert.
        expr: max by (cluster, job, replica) (dms_node_replica_lag_seconds) > 2 unless on (cluster, job) ALERTS{alertname="DMSNodeDown"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.replica }} lags by {{ $value | humanizeDuration }}, which would delay a failover"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsreplicalag"
      - alert: DMSNobodyWatches
        expr: (max by (cluster, job) (dms_monitor_watching) or on (cluster, job) 0 * max by (cluster, job) (up{job="dms"})) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No monitoring leader: tenant alarms are not evaluated"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnobodywatches"
      - alert: DMSSamplesStale
        expr: time() - max by (cluster, job) (dms_monitor_pass_timestamp_seconds) > 120
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The latest queue sample is {{ $value | humanizeDuration }} old"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmssamplesstale"
      - alert: DMSNotificationsGivenUp
        expr: sum by (cluster, job) (increase(dms_alarm_notifications_total{result="given_up"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Tenant alarm notifications were dropped after all retries"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsnotificationsgivenup"
      - alert: DMSRequestsShed
        expr: sum by (cluster, job, instance, class) (rate(dms_node_requests_shed_total{reason="node_full"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is overloaded and rejects requests of class {{ $labels.class }}"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsrequestsshed"
      - alert: DMSErrorRatio
        expr: dms:errors:ratio_rate5m > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests fail with a 5xx status"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmserrorratio"
      - alert: DMSSendsSlow
        expr: dms:send_duration_seconds:p99_5m > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 send latency exceeds 1s"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmssendsslow"
      - alert: DMSDiskSlow
        expr: histogram_quantile(0.9, sum by (cluster, job, instance, le) (rate(dms_node_sync_duration_seconds_bucket[10m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of node {{ $labels.instance }} has a p90 fsync latency above 500ms"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsdiskslow"
      - alert: DMSCPUStarved
        expr: avg_over_time(dms_node_scheduling_delay_seconds[2m]) > 0.2
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Work on node {{ $labels.instance }} waits more than 200ms for a CPU"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmscpustarved"
      - alert: DMSReplicaDamaged
        expr: dms_node_scrub_findings_total{state="found"} - ignoring(state) dms_node_scrub_findings_total{state="repaired"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} has {{ $value }} corrupt replicas awaiting repair"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsreplicadamaged"
      - alert: DMSGapSkipped
        expr: time() - (max_over_time(dms_node_gap_skipped_timestamp_seconds[1h]) > 0) < 3600
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} resumed a stalled stream by skipping sequences"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsgapskipped"
      - alert: DMSPanicRecovered
        # The second part covers a panic before the first scrape.
        expr: increase(dms_node_panics_total[15m]) > 0 or (dms_node_panics_total > 0 unless dms_node_panics_total offset 15m)
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} recovered from a panic"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmspanicrecovered"
      - alert: DMSRecordUnreadable
        expr: max by (cluster, job, record) (dms_node_record_unreadable) > 0
        labels: {severity: critical}
        annotations:
          summary: "The metadata record of {{ $labels.record }} is unreadable"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsrecordunreadable"
      - alert: DMSClockWrong
        expr: abs(dms_node_clock_behind_seconds) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.instance }} is {{ $value | humanizeDuration }} off"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsclockwrong"
      - alert: DMSKeysDiffer
        expr: dms_node_key_conflicts > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The keys of node {{ $labels.instance }} differ from those of other nodes"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmskeysdiffer"
      - alert: DMSProjectsHeld
        expr: max by (cluster, job) (dms_project_held) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Projects are held, and call no endpoint"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsprojectsheld"
      - alert: DMSQuotasOvercommitted
        expr: dms_node_store_used_bytes / dms_node_store_limit_bytes > 0.7 and dms_node_store_committed_bytes > dms_node_store_limit_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is {{ $value | humanizePercentage }} full, and quotas allow projects to fill it"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsquotasovercommitted"
      - alert: DMSStoreNearlyFull
        expr: dms_node_store_used_bytes / dms_node_store_limit_bytes > 0.85
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its storage limit"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsstorenearlyfull"
      - alert: DMSLogsNearlyUsed
        expr: dms_node_raft_groups / dms_node_raft_groups_limit > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} has used {{ $value | humanizePercentage }} of its stream replica limit"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmslogsnearlyused"
      - alert: DMSMemoryPressure
        expr: avg_over_time(dms_node_memory_pressure[5m]) > 0.1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            Node {{ $labels.instance }} is close to its memory budget, and sends are throttled
            {{- range printf "topk(1, sum by (project) (dms_project_memory_bytes{cluster=%q, job=%q, instance=%q}))" $labels.cluster $labels.job $labels.instance | query -}}
            ; project {{ $id := .Labels.project }}{{ with printf "dms_project_info{project=%q}" $id | query }}{{ first . | label "name" }}{{ else }}{{ $id }}{{ end }}
            holds the most ({{ .Value | humanize1024 }}B){{ end }}
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsmemorypressure"
      - alert: DMSProjectMemoryThrottled
        expr: max without (instance) (max_over_time(dms_project_memory_throttled[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The sends of project
            {{ with printf "dms_project_info{project=%q}" $labels.project | query }}{{ first . | label "name" }}{{ else }}{{ $labels.project }}{{ end }}
            are throttled because it holds the most memory
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsprojectmemorythrottled"
      - alert: DMSDiskNearlyFull
        expr: dms_node_disk_free_bytes < 0.15 * dms_node_store_limit_bytes
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of node {{ $labels.instance }} has {{ $value | humanize1024 }}B left"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsdisknearlyfull"
      # The second condition is for a follower that has stopped: the age was under two minutes for an hour of the last two days.
      - alert: DMSBackupOld
        expr: |
          min by (cluster, job, project) (dms_project_backup_age_seconds) > 26 * 3600
          or min by (cluster, job, project) (dms_project_backup_age_seconds) > 300
            and min by (cluster, job, project) (quantile_over_time(0.02, dms_project_backup_age_seconds[2d])) < 120
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The last backup of project
            {{ with printf "dms_project_info{project=%q}" $labels.project | query }}{{ first . | label "name" }}{{ else }}{{ $labels.project }}{{ end }}
            is {{ $value | humanizeDuration }} old
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsbackupold"
      - alert: DMSBackupMissing
        expr: |
          max by (cluster, job, project) (dms_project_quota_bytes)
            unless on (cluster, job, project) dms_project_backup_age_seconds
            and on (cluster, job) dms_project_backup_age_seconds
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: >-
            Project
            {{ with printf "dms_project_info{project=%q}" $labels.project | query }}{{ first . | label "name" }}{{ else }}{{ $labels.project }}{{ end }}
            has no backup, although others have
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsbackupmissing"
      - alert: DMSSeriesDropped
        expr: max by (cluster, job, level) (dms_series_dropped) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} {{ $labels.level }} series are not exported"
          runbook_url: "{{ $externalLabels.dms }}/runbook#dmsseriesdropped"
