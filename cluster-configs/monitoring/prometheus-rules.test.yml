# promtool test rules prometheus-rules.test.yml
rule_files: [prometheus-rules.yml]
tests:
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
