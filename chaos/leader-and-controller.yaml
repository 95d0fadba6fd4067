# Brokers and controllers are separate processes here. A leader and the active controller are killed at the same time.
summary: The busiest leader and the active controller are killed at the same moment.
cluster:
  brokers: 3
  controllers: 3
topics:
  - name: orders
    partitions: 6
workload:
  duration: 14 s
faults:
  - at: 2 s
    kill: leader-of-most and active-controller
    for: 5 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 4 s
  findings: broker
