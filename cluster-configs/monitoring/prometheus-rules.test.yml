# promtool test rules prometheus-rules.test.yml
rule_files: [prometheus-rules.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'apus_unclean_leader_elections_total{instance="a"}', values: "1x30 2x10"}
      - {series: 'process_start_time_seconds{instance="a"}', values: "0x40"}
      - {series: 'apus_disk_free_bytes{instance="a", directory="/d"}', values: "50x20 10x20"}
      - {series: 'apus_disk_size_bytes{instance="a", directory="/d"}', values: "100x40"}
      - {series: 'apus_quorum_voters{instance="a"}', values: "3x40"}
      - {series: 'apus_quorum_voters_in_sync{instance="a"}', values: "3x20 2x20"}
      - {series: 'apus_exporter_omitted{instance="all"}', values: "0x20 1x20"}
      - {series: 'apus_exporter_brokers_missing{instance="all"}', values: "0x40"}
    promql_expr_test:
      - {eval_time: 1m, expr: 'count(ALERTS{alertname="ApusUncleanElection"})', exp_samples: [{labels: "{}", value: 1}]}
      - {eval_time: 20m, expr: ALERTS, exp_samples: []}
      - {eval_time: 35m, expr: 'count(ALERTS{alertstate="firing"})', exp_samples: [{labels: "{}", value: 4}]}
  - interval: 1m
    input_series:
      - {series: 'apus_controller_active{instance="a"}', values: "1 1 0 0 0"}
      - {series: 'apus_controller_active{instance="b"}', values: "0 0 0 0 0"}
      - {series: 'apus_findings_by_check{instance="a", check="disk", severity="warning"}', values: "_ _ 2 2 2"}
    alert_rule_test:
      - {eval_time: 1m, alertname: ApusNoActiveController, exp_alerts: []}
      - {eval_time: 1m, alertname: ApusFinding, exp_alerts: []}
      - eval_time: 4m
        alertname: ApusNoActiveController
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The quorum has no leader.
              remedy: Start the controllers that are down, and check the network between them.
      - eval_time: 4m
        alertname: ApusFinding
        exp_alerts:
          - exp_labels: {check: disk, severity: warning}
            exp_annotations: {summary: The check disk has 2 open findings., remedy: Run apus inspect.}
