# Alerts on the metrics of one Apus cluster. Scrape `apus.http.listener` of every node with the job name `apus`.
groups:
  - name: apus-cluster
    rules:
      - alert: ApusNodeDown
        expr: up{job="apus"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          remedy: Start the node again, or replace it.
      - alert: ApusNoActiveController
        expr: sum(apus_controller_active) < 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The quorum has no leader.
          remedy: Start the controllers that are down, and check the network between them.
      - alert: ApusPartitionsOffline
        expr: max(apus_cluster_partitions_offline) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader."
          remedy: Start the brokers that have their replicas.
      - alert: ApusPartitionsBelowMinimum
        expr: sum(apus_partitions_under_min_isr) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse producers with acks=all."
          remedy: Bring back the replicas that are not in sync.
      - alert: ApusPartitionsUnderReplicated
        expr: sum(apus_partitions_under_replicated) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have replicas that are not in sync."
          remedy: Check the disks and the network of the followers.
      - alert: ApusLogDirectoryFailed
        expr: apus_log_directories_failed > 0
        labels: {severity: critical}
        annotations:
          summary: "A log directory of {{ $labels.instance }} has failed."
          remedy: Repair or replace the disk, then restart the broker.
      - alert: ApusDiskFilling
        expr: apus_disk_free_bytes / apus_disk_size_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.directory }} on {{ $labels.instance }} has less than 15 % free."
          remedy: Grow the disk, shorten the retention, or move partitions.
      - alert: ApusUncleanElection
        expr: |
          max(increase(apus_unclean_leader_elections_total[15m])) > 0
          # A broker that has just started may have counted before its first scrape.
          or max(apus_unclean_leader_elections_total and time() - process_start_time_seconds < 900) > 0
        labels: {severity: critical}
        annotations:
          summary: "A replica that may lack records has become a leader."
          remedy: Read the loss report, as docs/repair/repair-no-leader.md describes.
      - alert: ApusVotersBehind
        expr: max(apus_quorum_voters - apus_quorum_voters_in_sync) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} voters of the quorum are down or behind."
          remedy: Start them, or check their disks and network. Stop no other controller.
      - alert: ApusExporterIncomplete
        expr: apus_exporter_omitted + apus_exporter_brokers_missing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The series of kafka_exporter lack topics or groups, so their alerts cannot fire."
          remedy: Check that all brokers answer, and delete unused topics and groups.
      - alert: ApusCertificateExpires
        expr: (apus_certificate_expiry_seconds > 0) - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.listener }} on {{ $labels.instance }} expires within 30 days."
          remedy: Renew it.
      - alert: ApusStoreFailing
        expr: max(apus_cloud_store_failing) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Requests to the object store fail.
          remedy: Check the store, its credentials and the network.
  # These need inspection.
  - name: apus-inspection
    rules:
      - alert: ApusFinding
        expr: sum by (check, severity) (apus_findings_by_check) > 0
        annotations:
          summary: "The check {{ $labels.check }} has {{ $value }} open findings."
          remedy: Run apus inspect.
      - alert: ApusInspectionOverdue
        expr: max(apus_inspection_overdue) > 0
        labels: {severity: critical}
        annotations:
          summary: The cluster no longer commits inspections.
          remedy: Start the nodes that are down, the controllers first.
      - alert: ApusProbesFail
        expr: sum(rate(apus_probes_total{result="failed"}[5m])) / sum(rate(apus_probes_total[5m])) > 0.1
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the probes fail."
          remedy: Run apus inspect.
      - alert: ApusNotificationsWait
        expr: min_over_time(apus_notifications_queued[15m]) > 0 and apus_notifications_queued offset 15m > 0
        labels: {severity: warning}
        annotations:
          summary: A receiver has not taken its notifications for 15 minutes.
          remedy: Run apus alerts receivers list.
