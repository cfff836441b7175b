# For `promtool test rules`: what alerts.sh cannot show, because it has one cluster and drops the rules' waiting times.
rule_files: [../../../deploy/monitoring/alerts.yml]
tests:
  - name: a restart raises no alert
    interval: 1m
    input_series:
      - {series: 'up{job="skiff", instance="a"}', values: 1 0 1x20}
      - {series: 'skiff_active_controller{job="skiff", instance="b"}', values: 1 0 1x20}
      - {series: 'skiff_fenced_brokers{job="skiff", instance="b"}', values: 0 1 1 0x20}
      - {series: 'skiff_under_replicated_partitions{job="skiff", instance="b"}', values: 0 9x5 0x20}
      - {series: 'skiff_unclean_leader_elections_total{job="skiff", instance="a"}', values: 3 _ 0x20}
    promql_expr_test:
      - expr: count(count_over_time(ALERTS{alertstate="pending"}[20m]))
        eval_time: 20m
        exp_samples: [{labels: "{}", value: 4}]
      - expr: count_over_time(ALERTS{alertstate="firing"}[20m])
        eval_time: 20m
        exp_samples: []

  - name: a cluster that is all down is critical, whatever other jobs do
    interval: 1m
    input_series:
      - {series: 'up{job="skiff-dead", instance="a"}', values: 0x5}
      - {series: 'up{job="skiff-sound", instance="b"}', values: 1x5}
      - {series: 'skiff_active_controller{job="skiff-sound", instance="b"}', values: 1x5}
      - {series: 'up{job="database", instance="c"}', values: 0x5}
    promql_expr_test:
      - expr: count by (alertname, job, severity) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="SkiffNoActiveController", job="skiff-dead", severity="critical"}', value: 1}
          - {labels: '{alertname="SkiffNodeDown", job="skiff-dead", severity="warning"}', value: 1}
