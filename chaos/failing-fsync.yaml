# After a failed fsync the contents of the disk are unknown, so the broker must stop using the log directory.
summary: Flushes fail on the busiest leader.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 15 s
faults:
  - at: 2 s
    failing-fsync: leader-of-most
    for: 5 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 12 s
  findings: broker
