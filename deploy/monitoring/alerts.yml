# Alert rules for Prometheus. Each cluster is one scrape job whose name begins with "skiff" (prometheus.yml).
# critical: clients are affected or records are at risk now. warning: it can wait for the morning.
groups:
  - name: skiff
    rules:
      - alert: SkiffNoActiveController
        expr: count by (job) (up{job=~"skiff.*"}) unless sum by (job) (skiff_active_controller) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no active controller: no failed leader is replaced."
          runbook: docs/operate/runbook.md#skiffnoactivecontroller

      - alert: SkiffMetadataRolledBack
        expr: max by (job) (skiff_metadata_rolled_back) > 0
        labels: {severity: critical}
        annotations:
          summary: "The metadata of {{ $labels.job }} has gone back in time. No node serves clients until skiff recover has run."
          runbook: docs/operate/runbook.md#skiffmetadatarolledback

      - alert: SkiffDiskFailed
        expr: skiff_offline_log_dirs > 0 or skiff_stalled_log_dirs > 0
        labels: {severity: critical}
        annotations:
          summary: "A log directory of {{ $labels.instance }} has failed, or hangs."
          runbook: docs/operate/runbook.md#skiffdiskfailed

      - alert: SkiffDiskFull
        expr: skiff_full_log_dirs > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A log directory of {{ $labels.instance }} is full and takes no records."
          runbook: docs/operate/runbook.md#skiffdiskfull

      - alert: SkiffPartitionsOffline
        expr: max by (job) (skiff_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions of {{ $labels.job }} without a leader: {{ $value }}. They can be neither read nor written."
          runbook: docs/operate/runbook.md#skiffpartitionsoffline

      - alert: SkiffUnderMinIsr
        expr: sum by (job) (skiff_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Partitions of {{ $labels.job }} that refuse acks=all for lack of replicas: {{ $value }}."
          runbook: docs/operate/runbook.md#skiffunderminisr

      - alert: SkiffUncleanElection
        expr: sum by (job) (increase(skiff_unclean_leader_elections_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has elected a replica that was not in sync. Acknowledged records may be lost."
          runbook: docs/operate/runbook.md#skiffuncleanelection

      - alert: SkiffReplicaDamaged
        expr: skiff_damaged_replicas > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Replicas on {{ $labels.instance }} with damaged records that no other replica has repaired: {{ $value }}."
          runbook: docs/operate/runbook.md#skiffreplicadamaged

      - alert: SkiffRecordsSetAside
        expr: skiff_set_aside_logs > 0 or skiff_set_aside_unconfirmed_tails > 0
        labels: {severity: critical}
        annotations:
          summary: "Directories on {{ $labels.instance }} with records that their partition has lost: {{ $value }}."
          runbook: docs/operate/runbook.md#skiffrecordssetaside

      - alert: SkiffTransactionHangs
        expr: skiff_transactions_hanging + skiff_transactions_late > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A transaction on {{ $labels.instance }} does not end. Consumers with read_committed are blocked."
          runbook: docs/operate/runbook.md#skifftransactionhangs

      - alert: SkiffNodeDown
        expr: up{job=~"skiff.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} does not answer."
          runbook: docs/operate/runbook.md#skiffnodedown

      - alert: SkiffBrokerFenced
        expr: max by (job) (skiff_fenced_brokers) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Brokers of {{ $labels.job }} that are registered but do not serve: {{ $value }}."
          runbook: docs/operate/runbook.md#skiffbrokerfenced

      - alert: SkiffUnderReplicated
        expr: sum by (job) (skiff_under_replicated_partitions) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Partitions of {{ $labels.job }} with a replica that is not in sync: {{ $value }}."
          runbook: docs/operate/runbook.md#skiffunderreplicated

      - alert: SkiffDiskFullSoon
        expr: skiff_log_dir_full_in_seconds > 0 < 21600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} will be full in about {{ $value | humanizeDuration }}."
          runbook: docs/operate/runbook.md#skiffdiskfullsoon

      - alert: SkiffDiskFilling
        expr: skiff_log_dir_free_bytes / skiff_log_dir_size_bytes < 0.2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} of its space left."
          runbook: docs/operate/runbook.md#skiffdiskfilling

      - alert: SkiffDiskSlow
        expr: rate(skiff_flush_seconds_sum[5m]) / rate(skiff_flush_seconds_count[5m]) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A flush on {{ $labels.instance }} takes {{ $value | humanizeDuration }} on average."
          runbook: docs/operate/runbook.md#skiffdiskslow

      - alert: SkiffOutOfFiles
        expr: process_open_fds{job=~"skiff.*"} / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors."
          runbook: docs/operate/runbook.md#skiffoutoffiles

      - alert: SkiffLimitNear
        expr: skiff_limit_used_ratio > 0.7
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit {{ $labels.limit }}."
          runbook: docs/operate/runbook.md#skifflimitnear

      - alert: SkiffStoreFailing
        expr: increase(skiff_tier_errors_total[2m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Requests from {{ $labels.instance }} to the object store keep failing."
          runbook: docs/operate/runbook.md#skiffstorefailing

      - alert: SkiffGroupLag
        # Not skiff_group_lag, which lacks the partitions that have no replica on the coordinator.
        expr: sum by (job, group, topic) (max by (job, topic, partition) (skiff_partition_high_watermark) - on (job, topic, partition) group_right () max by (job, group, topic, partition) (skiff_group_committed_offset{group!~"skiff-table[.].*"})) > 100000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanize }} records behind in {{ $labels.topic }}."
          runbook: docs/operate/runbook.md#skiffgrouplag

      - alert: SkiffDeadLetters
        expr: sum by (job) (skiff_share_waiting_dead_letters) > 0 or sum by (job) (increase(skiff_share_records_total{event="dead_letter"}[60m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Share groups have given up on records, or cannot write their dead letters."
          runbook: docs/operate/runbook.md#skiffdeadletters

      - alert: SkiffLinkBehind
        expr: max by (job, link) (skiff_link_stuck_partitions > 0 or skiff_link_problems > 0 or skiff_link_lag_seconds > 60 or skiff_link_offsets_age_seconds > 1200)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Link {{ $labels.link }} is stuck or behind its source."
          runbook: docs/operate/runbook.md#skifflinkbehind

      - alert: SkiffLinkSourceGrows
        expr: max by (job, link) (skiff_link_source_growth_records) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Link {{ $labels.link }} has ended, but its source has {{ $value }} more offsets."
          runbook: docs/operate/runbook.md#skifflinksourcegrows

      - alert: SkiffTableStuck
        expr: max by (job, topic) (skiff_table_stuck_seconds) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The table of {{ $labels.topic }} has not been written for {{ $value | humanizeDuration }}."
          runbook: docs/operate/runbook.md#skifftablestuck

      - alert: SkiffTableBehind
        expr: sum by (job, topic) (skiff_table_partitions_behind) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The table of {{ $labels.topic }} is so far behind that it may miss records."
          runbook: docs/operate/runbook.md#skifftablebehind

      - alert: SkiffTableGap
        expr: max by (job, topic) (skiff_table_recent_gap) > 0
        labels: {severity: critical}
        annotations:
          summary: "The table of {{ $labels.topic }} has missed records."
          runbook: docs/operate/runbook.md#skifftablegap

      - alert: SkiffFewVoters
        expr: max by (job) (skiff_raft_voters) < 3 and count by (job) (up{job=~"skiff.*"}) >= 3
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The quorum of {{ $labels.job }} stops if one voter fails. Voters: {{ $value }}."
          runbook: docs/operate/runbook.md#skifffewvoters

      - alert: SkiffMixedVersions
        expr: count by (job) (count by (job, version) (skiff_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The nodes of {{ $labels.job }} run {{ $value }} different versions."
          runbook: docs/operate/runbook.md#skiffmixedversions
