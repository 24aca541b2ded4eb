# promtool test rules rules_test.yml
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: an old backlog warns, then is about to expire; two nodes that export it make one alert
    interval: 1m
    input_series:
      - series: 'dms_group_oldest_message_age_seconds{job="dms",instance="a",project="p",queue_id="q1",queue="orders",group_id="g1",group="billing"}'
        values: '39600+60x240 236400+60x200'
      - series: 'dms_group_oldest_message_age_seconds{job="dms",instance="b",project="p",queue_id="q1",queue="orders",group_id="g1",group="billing"}'
        values: '39600+60x240 236400+60x200'
      - {series: 'dms_queue_retention_seconds{job="dms",instance="a",project="p",queue_id="q1",queue="orders"}', values: '259200x450'}
      - {series: 'dms_queue_retention_seconds{job="dms",instance="b",project="p",queue_id="q1",queue="orders"}', values: '259200x450'}
    alert_rule_test:
      - {alertname: DMSBacklogOld, eval_time: 30m}
      - alertname: DMSBacklogOld
        eval_time: 3h
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: q1, queue: orders, group_id: g1, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has a message that has waited 14h 0m 0s
              runbook_url: /runbook#dmsbacklogold
      - {alertname: DMSMessagesAboutToExpire, eval_time: 4h10m}
      - alertname: DMSMessagesAboutToExpire
        eval_time: 6h21m
        exp_alerts:
          - exp_labels: {severity: critical, project: p, queue_id: q1, queue: orders, group_id: g1, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has unconsumed messages that expire in 4h 0m 0s
              runbook_url: /runbook#dmsmessagesabouttoexpire

  - name: summaries have the names that people know
    interval: 1m
    input_series:
      - {series: 'dms_project_info{job="dms",project="p",name="shop",account="123456789012"}', values: '1x90'}
      - {series: 'dms_group_info{job="dms",project="p",queue_id="q",queue="topic:events",group_id="g",group="sns-4144",name="shop/topic:events/to billing"}', values: '1x90'}
      - {series: 'dms_group_stuck_seconds{job="dms",project="p",queue_id="q",queue="topic:events",group_id="g",group="sns-4144"}', values: '0+60x90'}
      - {series: 'dms_project_requests_total{job="dms",instance="a",project="p",result="rate_limited"}', values: '0+600x90'}
      - {series: 'dms_project_requests_total{job="dms",instance="a",project="other",result="served"}', values: '0+600x90'}
    alert_rule_test:
      - alertname: DMSConsumerStuck
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: q, queue: "topic:events", group_id: g, group: sns-4144}
            exp_annotations:
              summary: shop/topic:events/to billing has had unacknowledged messages for 20m 0s
              runbook_url: /runbook#dmsconsumerstuck
      - {alertname: DMSProjectRateLimited, eval_time: 30m}
      - alertname: DMSProjectRateLimited
        eval_time: 70m
        exp_alerts:
          - exp_labels: {severity: warning, project: p}
            exp_annotations:
              summary: Project shop has exceeded its rate quota for an hour
              runbook_url: /runbook#dmsprojectratelimited

  - name: messages expire when their queue says
    interval: 1m
    input_series:
      - {series: 'dms_group_oldest_message_age_seconds{job="dms",project="p",queue_id="short",queue="ticks",group_id="g",group="billing"}', values: '0+60x60 3600x150'}
      - {series: 'dms_queue_retention_seconds{job="dms",project="p",queue_id="short",queue="ticks"}', values: '3600x200'}
      - {series: 'dms_group_oldest_message_age_seconds{job="dms",project="p",queue_id="long",queue="orders",group_id="g",group="billing"}', values: '0+60x60 1188000+60x150'}
      - {series: 'dms_queue_retention_seconds{job="dms",project="p",queue_id="long",queue="orders"}', values: '1209600x200'}
    alert_rule_test:
      - {alertname: DMSBacklogOld, eval_time: 30m}
      - alertname: DMSBacklogOld
        eval_time: 46m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: short, queue: ticks, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue ticks has a message that has waited 46m 0s
              runbook_url: /runbook#dmsbacklogold
      - {alertname: DMSMessagesAboutToExpire, eval_time: 45m}
      - alertname: DMSMessagesAboutToExpire
        eval_time: 51m
        exp_alerts:
          - exp_labels: {severity: critical, project: p, queue_id: short, queue: ticks, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue ticks has unconsumed messages that expire in 9m 0s
              runbook_url: /runbook#dmsmessagesabouttoexpire
      - alertname: DMSMessagesAboutToExpire
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: critical, project: p, queue_id: short, queue: ticks, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue ticks has unconsumed messages that expire in 0s
              runbook_url: /runbook#dmsmessagesabouttoexpire
      - alertname: DMSMessagesAboutToExpire
        eval_time: 121m
        exp_alerts:
          - exp_labels: {severity: critical, project: p, queue_id: short, queue: ticks, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue ticks has unconsumed messages that expire in 0s
              runbook_url: /runbook#dmsmessagesabouttoexpire
          - exp_labels: {severity: critical, project: p, queue_id: long, queue: orders, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has unconsumed messages that expire in 5h 0m 0s
              runbook_url: /runbook#dmsmessagesabouttoexpire

  - name: a consumer that takes messages and acknowledges none
    interval: 1m
    input_series:
      - series: 'dms_group_stuck_seconds{job="dms",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}'
        values: '0x5 60+60x30'
    alert_rule_test:
      - {alertname: DMSConsumerStuck, eval_time: 15m}
      - alertname: DMSConsumerStuck
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: q, queue: orders, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has had unacknowledged messages for 20m 0s
              runbook_url: /runbook#dmsconsumerstuck

  - name: a blocked backlog
    interval: 1m
    input_series:
      - series: 'dms_group_blocked_seconds{job="dms",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}'
        values: '0x5 60+60x30'
    alert_rule_test:
      - {alertname: DMSKeyBlocked, eval_time: 15m}
      - alertname: DMSKeyBlocked
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: q, queue: orders, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has had a group key blocked by a failing message for 20m 0s
              runbook_url: /runbook#dmskeyblocked

  - name: a growing backlog
    interval: 1m
    input_series:
      - series: 'dms_group_growing_seconds{job="dms",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}'
        values: '0x5 60+60x30'
    alert_rule_test:
      - {alertname: DMSFallingBehind, eval_time: 15m}
      - alertname: DMSFallingBehind
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: q, queue: orders, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has been falling behind for 20m 0s
              runbook_url: /runbook#dmsfallingbehind

  - name: a group that grows unattended, and dead letters
    interval: 1m
    input_series:
      - series: 'dms_group_growing_without_consumer{job="dms",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}'
        values: '0x5 1x30'
      - series: 'dms_group_dead_letters_made_total{job="dms",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}'
        values: '0x10 3x30'
    alert_rule_test:
      - {alertname: DMSGrowingWithoutConsumer, eval_time: 15m}
      - alertname: DMSGrowingWithoutConsumer
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: q, queue: orders, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has a growing backlog and no consumer
              runbook_url: /runbook#dmsgrowingwithoutconsumer
      - {alertname: DMSDeadLetters, eval_time: 9m}
      - alertname: DMSDeadLetters
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: q, queue: orders, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has new dead letters
              runbook_url: /runbook#dmsdeadletters
      - {alertname: DMSDeadLetters, eval_time: 35m}

  - name: a group that loses messages
    interval: 1m
    input_series:
      - series: 'dms_group_recently_expired{job="dms",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}'
        values: '0x5 3x14 0x10'
      - series: 'dms_group_recently_discarded{job="dms",project="p",queue_id="t",queue="topic:events",group_id="s",group="audit"}'
        values: '595x14 0x15'
    alert_rule_test:
      - {alertname: DMSMessagesExpired, eval_time: 4m}
      - alertname: DMSMessagesExpired
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: q, queue: orders, group_id: g, group: billing}
            exp_annotations:
              summary: Group billing of queue orders has lost 3 messages to expiry in the last 15 minutes
              runbook_url: /runbook#dmsmessagesexpired
      - alertname: DMSMessagesDiscarded
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, project: p, queue_id: t, queue: "topic:events", group_id: s, group: audit}
            exp_annotations:
              summary: Group audit of queue topic:events has discarded 595 messages in the last 15 minutes
              runbook_url: /runbook#dmsmessagesdiscarded
      - {alertname: DMSMessagesDiscarded, eval_time: 20m}

  - name: a quota that is nearly used
    interval: 1m
    input_series:
      - {series: 'dms_project_stored_bytes{project="p",instance="a"}', values: '95x20'}
      - {series: 'dms_project_quota_bytes{project="p",instance="a"}', values: '100x20'}
    alert_rule_test:
      - {alertname: DMSQuotaNearlyUsed, eval_time: 5m}
      - alertname: DMSQuotaNearlyUsed
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, project: p}
            exp_annotations:
              summary: Project p has used 95% of its storage quota
              runbook_url: /runbook#dmsquotanearlyused

  - name: a node that is down or not ready, and a cluster without a leader
    interval: 30s
    input_series:
      - {series: 'up{job="dms",instance="a"}', values: '1x10 0x20'}
      - {series: 'dms_node_ready{job="dms",instance="b"}', values: '0x30'}
      - {series: 'dms_node_meta_quorum{job="dms",instance="b"}', values: '1x5 0x25'}
      - {series: 'dms_node_meta_quorum{job="dms",instance="c"}', values: '1x10 0x20'}
    alert_rule_test:
      - {alertname: DMSNodeDown, eval_time: 5m}
      - alertname: DMSNodeDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: a}
            exp_annotations: {summary: Node a is unreachable, runbook_url: /runbook#dmsnodedown}
      - alertname: DMSNodeNotReady
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: b}
            exp_annotations: {summary: Node b is running but not ready, runbook_url: /runbook#dmsnodenotready}
      - {alertname: DMSNoQuorum, eval_time: 4m}
      - alertname: DMSNoQuorum
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms}
            exp_annotations: {summary: 'The cluster has lost quorum and has no leader', runbook_url: /runbook#dmsnoquorum}

  - name: replicas stay behind although all nodes are up
    interval: 30s
    input_series:
      - {series: 'dms_node_replicas{job="dms",instance="b",state="behind"}', values: '2x30'}
      - {series: 'dms_node_replicas{job="dms",instance="b",state="current"}', values: '9x30'}
    alert_rule_test:
      - alertname: DMSReplicasBehind
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms}
            exp_annotations: {summary: 2 replicas are lagging or offline, runbook_url: /runbook#dmsreplicasbehind}

  - name: a node that lags for minutes, unlike one that catches up after a restart
    interval: 30s
    input_series:
      - {series: 'dms_node_replica_lag_seconds{job="dms",instance="a",replica="b"}', values: '0 20 10 0x10'}
      - {series: 'dms_node_replica_lag_seconds{job="dms",instance="a",replica="c"}', values: '0 5x12'}
      - {series: 'dms_node_replica_lag_seconds{job="dms",instance="b",replica="c"}', values: '0 30x12'}
    alert_rule_test:
      - {alertname: DMSReplicaLag, eval_time: 2m}
      - alertname: DMSReplicaLag
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, replica: c}
            exp_annotations: {summary: 'Node c lags by 30s, which would delay a failover', runbook_url: /runbook#dmsreplicalag}

  - name: a node that is down causes one alert
    interval: 1m
    input_series:
      - {series: 'up{job="dms",instance="c"}', values: '1 0x20'}
      - {series: 'dms_node_replica_lag_seconds{job="dms",instance="a",replica="c"}', values: '0+60x21'}
      - {series: 'dms_node_replicas{job="dms",instance="a",state="offline"}', values: '0 7x20'}
    alert_rule_test:
      - {alertname: DMSReplicaLag, eval_time: 15m}
      - {alertname: DMSReplicasBehind, eval_time: 15m}
      - alertname: DMSNodeDown
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: c}
            exp_annotations: {summary: Node c is unreachable, runbook_url: /runbook#dmsnodedown}

  - name: a message keeps failing in a group that works, and in one that is stuck
    interval: 1m
    input_series:
      - {series: 'dms_group_messages_failing{queue="orders",group="billing"}', values: '2x20'}
      - {series: 'dms_group_stuck_seconds{queue="orders",group="billing"}', values: '0x20'}
      - {series: 'dms_group_messages_failing{queue="orders",group="broken"}', values: '9x20'}
      - {series: 'dms_group_stuck_seconds{queue="orders",group="broken"}', values: '0+60x20'}
    alert_rule_test:
      - {alertname: DMSMessageKeepsFailing, eval_time: 10m}
      - alertname: DMSMessageKeepsFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, queue: orders, group: billing}
            exp_annotations: {summary: Group billing of queue orders has 2 messages that keep failing, runbook_url: /runbook#dmsmessagekeepsfailing}

  - name: a node that stops pushing is down, unlike an upgraded node or a removed scrape target
    interval: 1m
    input_series:
      - {series: 'dms_node_ready{job="dms",cluster="paris",instance="a"}', values: '1x10'}
      - {series: 'dms_node_ready{job="dms",cluster="oslo",instance="a",service_version="1"}', values: '1x10'}
      - {series: 'dms_node_ready{job="dms",cluster="oslo",instance="a",service_version="2"}', values: '_x10 1x80'}
      - {series: 'dms_node_ready{job="dms",instance="scraped"}', values: '1x10'}
      - {series: 'up{job="dms",instance="scraped"}', values: '1x10'}
      - {series: 'up{job="checkout",instance="other"}', values: '0x90'}
    alert_rule_test:
      - {alertname: DMSNodeDown, eval_time: 14m}
      - alertname: DMSNodeDown
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, cluster: paris, instance: a}
            exp_annotations: {summary: Node a is unreachable, runbook_url: /runbook#dmsnodedown}
      - {alertname: DMSNodeDown, eval_time: 75m}

  - name: nobody watches, or what is seen is old
    interval: 1m
    input_series:
      - {series: 'up{job="dms",instance="a"}', values: '1x30'}
      - {series: 'dms_monitor_watching{job="dms",instance="a"}', values: '1x10 0x20'}
      - {series: 'dms_monitor_pass_timestamp_seconds{job="dms",instance="a"}', values: '0 60 120 180 240 240x25'}
      - {series: 'dms_alarm_notifications_total{job="dms",instance="a",result="given_up"}', values: '0x10 2x20'}
      - {series: 'dms_series_dropped{job="dms",instance="a",level="group"}', values: '7x30'}
    alert_rule_test:
      - {alertname: DMSNobodyWatches, eval_time: 10m}
      - alertname: DMSNobodyWatches
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms}
            exp_annotations: {summary: 'No monitoring leader: tenant alarms are not evaluated', runbook_url: /runbook#dmsnobodywatches}
      - {alertname: DMSSamplesStale, eval_time: 5m}
      - alertname: DMSSamplesStale
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms}
            exp_annotations: {summary: The latest queue sample is 6m 0s old, runbook_url: /runbook#dmssamplesstale}
      - alertname: DMSNotificationsGivenUp
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms}
            exp_annotations: {summary: "Tenant alarm notifications were dropped after all retries", runbook_url: /runbook#dmsnotificationsgivenup}
      - alertname: DMSSeriesDropped
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, level: group}
            exp_annotations: {summary: 7 group series are not exported, runbook_url: /runbook#dmsseriesdropped}

  - name: the rejections of a frozen project are no errors
    interval: 1m
    input_series:
      - {series: 'http_server_request_duration_seconds_count{job="dms",instance="a",http_response_status_code="200"}', values: '0+90x30'}
      - {series: 'http_server_request_duration_seconds_count{job="dms",instance="a",http_response_status_code="503",dms_error_code="DMS.10250006"}', values: '0+10x30'}
    alert_rule_test:
      - {alertname: DMSErrorRatio, eval_time: 20m}

  - name: requests that fail, are refused or are slow
    interval: 1m
    input_series:
      - {series: 'http_server_request_duration_seconds_count{job="dms",instance="a",http_response_status_code="200"}', values: '0+90x30'}
      - {series: 'http_server_request_duration_seconds_count{job="dms",instance="a",http_response_status_code="503"}', values: '0+10x30'}
      - {series: 'dms_node_requests_shed_total{job="dms",instance="a",class="sends",reason="node_full"}', values: '0+120x30'}
      - {series: 'dms_node_requests_shed_total{job="dms",instance="a",class="sends",reason="project_share"}', values: '0+600x30'}
      - {series: 'messaging_client_operation_duration_seconds_bucket{job="dms",messaging_operation_name="send",le="1"}', values: '0+90x30'}
      - {series: 'messaging_client_operation_duration_seconds_bucket{job="dms",messaging_operation_name="send",le="2.5"}', values: '0+100x30'}
      - {series: 'messaging_client_operation_duration_seconds_bucket{job="dms",messaging_operation_name="send",le="+Inf"}', values: '0+100x30'}
    alert_rule_test:
      - alertname: DMSErrorRatio
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms}
            exp_annotations: {summary: 10% of requests fail with a 5xx status, runbook_url: /runbook#dmserrorratio}
      - alertname: DMSRequestsShed
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: a, class: sends}
            exp_annotations: {summary: Node a is overloaded and rejects requests of class sends, runbook_url: /runbook#dmsrequestsshed}
      - alertname: DMSSendsSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms}
            exp_annotations: {summary: The p99 send latency exceeds 1s, runbook_url: /runbook#dmssendsslow}

  - name: a disk that is slow
    interval: 1m
    input_series:
      - {series: 'dms_node_sync_duration_seconds_bucket{job="dms",instance="a",le="0.5"}', values: '0x30'}
      - {series: 'dms_node_sync_duration_seconds_bucket{job="dms",instance="a",le="1"}', values: '0+6x30'}
      - {series: 'dms_node_sync_duration_seconds_bucket{job="dms",instance="a",le="+Inf"}', values: '0+6x30'}
      - {series: 'dms_node_sync_duration_seconds_bucket{job="dms",instance="b",le="0.5"}', values: '0+6x30'}
      - {series: 'dms_node_sync_duration_seconds_bucket{job="dms",instance="b",le="+Inf"}', values: '0+6x30'}
    alert_rule_test:
      - alertname: DMSDiskSlow
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: a}
            exp_annotations: {summary: The disk of node a has a p90 fsync latency above 500ms, runbook_url: /runbook#dmsdiskslow}

  - name: a starved node, and a busy one
    interval: 1m
    input_series:
      - {series: 'dms_node_scheduling_delay_seconds{job="dms",instance="a"}', values: '0.6x10'}
      - {series: 'dms_node_scheduling_delay_seconds{job="dms",instance="b"}', values: '0.05x10'}
    alert_rule_test:
      - alertname: DMSCPUStarved
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: a}
            exp_annotations: {summary: Work on node a waits more than 200ms for a CPU, runbook_url: /runbook#dmscpustarved}

  - name: a replica that cannot be rebuilt, and one that was
    interval: 1m
    input_series:
      - {series: 'dms_node_scrub_findings_total{job="dms",instance="a",state="found"}', values: '2x30'}
      - {series: 'dms_node_scrub_findings_total{job="dms",instance="a",state="repaired"}', values: '1x30'}
      - {series: 'dms_node_scrub_findings_total{job="dms",instance="b",state="found"}', values: '1x30'}
      - {series: 'dms_node_scrub_findings_total{job="dms",instance="b",state="repaired"}', values: '1x30'}
    alert_rule_test:
      - alertname: DMSReplicaDamaged
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: a}
            exp_annotations: {summary: Node a has 1 corrupt replicas awaiting repair, runbook_url: /runbook#dmsreplicadamaged}

  - name: a gap skipped before the first scrape, and a restart after it
    interval: 1m
    input_series:
      - {series: 'dms_node_gap_skipped_timestamp_seconds{job="dms",instance="a"}', values: '_ 30x3 0x70'}
      - {series: 'dms_node_gap_skipped_timestamp_seconds{job="dms",instance="b"}', values: '0x70'}
    alert_rule_test:
      - alertname: DMSGapSkipped
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: a}
            exp_annotations: {summary: Node a resumed a stalled stream by skipping sequences, runbook_url: /runbook#dmsgapskipped}
      - alertname: DMSGapSkipped
        eval_time: 62m
        exp_alerts: []

  - name: a panic before the first scrape, and a later one
    interval: 1m
    input_series:
      - {series: 'dms_node_panics_total{job="dms",instance="a"}', values: '1x60'}
      - {series: 'dms_node_panics_total{job="dms",instance="b"}', values: '0x25 1x35'}
    alert_rule_test:
      - alertname: DMSPanicRecovered
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: a}
            exp_annotations: {summary: Node a recovered from a panic, runbook_url: /runbook#dmspanicrecovered}
      - alertname: DMSPanicRecovered
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: b}
            exp_annotations: {summary: Node b recovered from a panic, runbook_url: /runbook#dmspanicrecovered}
      - alertname: DMSPanicRecovered
        eval_time: 50m
        exp_alerts: []

  - name: a record that two nodes cannot read
    interval: 1m
    input_series:
      - {series: 'dms_node_record_unreadable{job="dms",instance="a",record="project 1f"}', values: '1x5'}
      - {series: 'dms_node_record_unreadable{job="dms",instance="b",record="project 1f"}', values: '1x5'}
    alert_rule_test:
      - alertname: DMSRecordUnreadable
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, record: project 1f}
            exp_annotations: {summary: 'The metadata record of project 1f is unreadable', runbook_url: /runbook#dmsrecordunreadable}

  - name: clocks that are two seconds off, and one that is not
    interval: 1m
    input_series:
      - {series: 'dms_node_clock_behind_seconds{job="dms",instance="a"}', values: '2x20'}
      - {series: 'dms_node_clock_behind_seconds{job="dms",instance="b"}', values: '-3x20'}
      - {series: 'dms_node_clock_behind_seconds{job="dms",instance="c"}', values: '0.4x20'}
    alert_rule_test:
      - alertname: DMSClockWrong
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: a}
            exp_annotations: {summary: The clock of node a is 2s off, runbook_url: /runbook#dmsclockwrong}
          - exp_labels: {severity: warning, job: dms, instance: b}
            exp_annotations: {summary: The clock of node b is 3s off, runbook_url: /runbook#dmsclockwrong}

  - name: nodes have different keys
    interval: 1m
    input_series:
      - {series: 'dms_node_key_conflicts{job="dms",instance="a"}', values: '2x20'}
      - {series: 'dms_node_key_conflicts{job="dms",instance="b"}', values: '0x20'}
    alert_rule_test:
      - alertname: DMSKeysDiffer
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: a}
            exp_annotations: {summary: The keys of node a differ from those of other nodes, runbook_url: /runbook#dmskeysdiffer}

  - name: held projects raise one alert for their cluster
    interval: 1m
    input_series:
      - {series: 'dms_project_held{job="dms",cluster="old",instance="a",project="p"}', values: '1x20'}
      - {series: 'dms_project_held{job="dms",cluster="old",instance="b",project="q"}', values: '1x20'}
      - {series: 'dms_project_held{job="dms",cluster="new",instance="c"}', values: '0x20'}
    alert_rule_test:
      - alertname: DMSProjectsHeld
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, cluster: old}
            exp_annotations: {summary: "Projects are held, and call no endpoint", runbook_url: /runbook#dmsprojectsheld}

  - name: overcommitted quotas matter only on a node that is filling up
    interval: 1m
    input_series:
      - {series: 'dms_node_store_used_bytes{job="dms",instance="a"}', values: '75x20'}
      - {series: 'dms_node_store_limit_bytes{job="dms",instance="a"}', values: '100x20'}
      - {series: 'dms_node_store_committed_bytes{job="dms",instance="a"}', values: '500x20'}
      - {series: 'dms_node_store_used_bytes{job="dms",instance="b"}', values: '10x20'}
      - {series: 'dms_node_store_limit_bytes{job="dms",instance="b"}', values: '100x20'}
      - {series: 'dms_node_store_committed_bytes{job="dms",instance="b"}', values: '500x20'}
      - {series: 'dms_node_store_used_bytes{job="dms",instance="c"}', values: '75x20'}
      - {series: 'dms_node_store_limit_bytes{job="dms",instance="c"}', values: '100x20'}
      - {series: 'dms_node_store_committed_bytes{job="dms",instance="c"}', values: '90x20'}
    alert_rule_test:
      - alertname: DMSQuotasOvercommitted
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: a}
            exp_annotations: {summary: "Node a is 75% full, and quotas allow projects to fill it", runbook_url: /runbook#dmsquotasovercommitted}

  - name: disks that fill up
    interval: 1m
    input_series:
      - {series: 'dms_node_store_used_bytes{job="dms",instance="a"}', values: '90x20'}
      - {series: 'dms_node_store_limit_bytes{job="dms",instance="a"}', values: '100x20'}
      - {series: 'dms_node_disk_free_bytes{job="dms",instance="a"}', values: '10x20'}
    alert_rule_test:
      - alertname: DMSStoreNearlyFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: a}
            exp_annotations: {summary: Node a has used 90% of its storage limit, runbook_url: /runbook#dmsstorenearlyfull}
      - alertname: DMSDiskNearlyFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, instance: a}
            exp_annotations: {summary: The disk of node a has 10B left, runbook_url: /runbook#dmsdisknearlyfull}

  - name: a node that can take part in few more replicated logs
    interval: 1m
    input_series:
      - {series: 'dms_node_raft_groups{job="dms",instance="a"}', values: '1600x20 1641x20'}
      - {series: 'dms_node_raft_groups_limit{job="dms",instance="a"}', values: '2001x40'}
    alert_rule_test:
      - {alertname: DMSLogsNearlyUsed, eval_time: 20m}
      - alertname: DMSLogsNearlyUsed
        eval_time: 35m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: a}
            exp_annotations: {summary: Node a has used 82.01% of its stream replica limit, runbook_url: /runbook#dmslogsnearlyused}

  - name: intermittent memory pressure
    interval: 1m
    input_series:
      - {series: 'dms_node_memory_pressure{job="dms",instance="a"}', values: '0x10 1 0 1 0 1 0'}
    alert_rule_test:
      - {alertname: DMSMemoryPressure, eval_time: 10m}
      - alertname: DMSMemoryPressure
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: a}
            exp_annotations: {summary: "Node a is close to its memory budget, and sends are throttled", runbook_url: /runbook#dmsmemorypressure}

  - name: errors and slow sends of other services raise nothing
    interval: 1m
    input_series:
      - {series: 'http_server_request_duration_seconds_count{job="checkout",http_response_status_code="200"}', values: '0+90x30'}
      - {series: 'http_server_request_duration_seconds_count{job="checkout",http_response_status_code="503"}', values: '0+10x30'}
      - {series: 'messaging_client_operation_duration_seconds_bucket{job="kafka",messaging_operation_name="send",le="1"}', values: '0+90x30'}
      - {series: 'messaging_client_operation_duration_seconds_bucket{job="kafka",messaging_operation_name="send",le="2.5"}', values: '0+100x30'}
      - {series: 'messaging_client_operation_duration_seconds_bucket{job="kafka",messaging_operation_name="send",le="+Inf"}', values: '0+100x30'}
    alert_rule_test:
      - {alertname: DMSErrorRatio, eval_time: 25m}
      - {alertname: DMSSendsSlow, eval_time: 25m}

  - name: memory pressure names the project
    interval: 1m
    input_series:
      - {series: 'dms_node_memory_pressure{job="dms",instance="a"}', values: '1x10'}
      - {series: 'dms_project_memory_bytes{job="dms",instance="a",project="large",use="groups"}', values: '2097152x10'}
      - {series: 'dms_project_memory_bytes{job="dms",instance="a",project="large",use="storage"}', values: '2097152x10'}
      - {series: 'dms_project_memory_bytes{job="dms",instance="a",project="small",use="storage"}', values: '3145728x10'}
      - {series: 'dms_project_memory_bytes{job="dms",cluster="oslo",instance="a",project="elsewhere",use="storage"}', values: '9437184x10'}
      - {series: 'dms_project_memory_throttled{job="dms",instance="a",project="large"}', values: '1x10'}
      - {series: 'dms_project_memory_throttled{job="dms",instance="b",project="large"}', values: '1x10'}
    alert_rule_test:
      - alertname: DMSMemoryPressure
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, instance: a}
            exp_annotations: {summary: "Node a is close to its memory budget, and sends are throttled; project large holds the most (4MiB)", runbook_url: /runbook#dmsmemorypressure}
      - {alertname: DMSProjectMemoryThrottled, eval_time: 4m}
      - alertname: DMSProjectMemoryThrottled
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, project: large}
            exp_annotations: {summary: The sends of project large are throttled because it holds the most memory, runbook_url: /runbook#dmsprojectmemorythrottled}

  - name: a follower may lag by minutes, and a nightly backup by a day
    interval: 1m
    input_series:
      - {series: 'dms_project_backup_age_seconds{job="dms",instance="a",project="followed"}', values: '5x1500 65+60x200'}
      - {series: 'dms_project_backup_age_seconds{job="dms",instance="a",project="nightly"}', values: '0+60x1700'}
      - {series: 'dms_project_quota_bytes{job="dms",instance="a",project="nightly"}', values: '1x1700'}
      - {series: 'dms_project_quota_bytes{job="dms",instance="a",project="new"}', values: '1x1700'}
      - {series: 'dms_project_quota_bytes{job="dms",instance="b",cluster="test",project="other"}', values: '1x1700'}
    alert_rule_test:
      - {alertname: DMSBackupOld, eval_time: 1500m}
      - alertname: DMSBackupOld
        eval_time: 1515m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, project: followed}
            exp_annotations: {summary: The last backup of project followed is 15m 5s old, runbook_url: /runbook#dmsbackupold}
      - alertname: DMSBackupOld
        eval_time: 1620m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, project: followed}
            exp_annotations: {summary: The last backup of project followed is 2h 0m 5s old, runbook_url: /runbook#dmsbackupold}
          - exp_labels: {severity: warning, job: dms, project: nightly}
            exp_annotations: {summary: The last backup of project nightly is 1d 3h 0m 0s old, runbook_url: /runbook#dmsbackupold}
      - alertname: DMSBackupMissing
        eval_time: 1620m
        exp_alerts:
          - exp_labels: {severity: warning, job: dms, project: new}
            exp_annotations: {summary: "Project new has no backup, although others have", runbook_url: /runbook#dmsbackupmissing}

  - name: a service that is well raises nothing
    interval: 1m
    input_series:
      - {series: 'up{job="dms",instance="a"}', values: '1x60'}
      - {series: 'dms_monitor_watching{job="dms",instance="a"}', values: '1x60'}
      - {series: 'dms_node_ready{job="dms",instance="a"}', values: '1x60'}
      - {series: 'dms_node_meta_quorum{job="dms",instance="a"}', values: '1x60'}
      - {series: 'http_server_request_duration_seconds_count{job="dms",instance="a",http_response_status_code="200"}', values: '0+90x60'}
      - {series: 'dms_group_oldest_message_age_seconds{job="dms",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}', values: '5x60'}
    alert_rule_test:
      - {alertname: DMSNodeDown, eval_time: 50m}
      - {alertname: DMSNoQuorum, eval_time: 50m}
      - {alertname: DMSNobodyWatches, eval_time: 50m}
      - {alertname: DMSErrorRatio, eval_time: 50m}
      - {alertname: DMSBacklogOld, eval_time: 50m}

  - name: what one cluster has does not hide what another lacks
    interval: 1m
    input_series:
      - {series: 'dms_node_meta_quorum{job="dms",cluster="paris",instance="a"}', values: '1x20'}
      - {series: 'dms_node_meta_quorum{job="dms",cluster="oslo",instance="b"}', values: '0x20'}
      - {series: 'dms_group_stuck_seconds{job="dms",cluster="paris",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}', values: '0x20'}
      - {series: 'dms_group_stuck_seconds{job="dms",cluster="oslo",project="p",queue_id="q",queue="orders",group_id="g",group="billing"}', values: '1200x20'}
    alert_rule_test:
      - alertname: DMSNoQuorum
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, job: dms, cluster: oslo}
            exp_annotations: {summary: 'The cluster has lost quorum and has no leader', runbook_url: /runbook#dmsnoquorum}
      - alertname: DMSConsumerStuck
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: oslo, project: p, queue_id: q, queue: orders, group_id: g, group: billing}
            exp_annotations: {summary: Group billing of queue orders has had unacknowledged messages for 20m 0s, runbook_url: /runbook#dmsconsumerstuck}
