# The broker goes on sending heartbeats, and only its own probes show what is wrong.
summary: The flushes of the busiest leader hang for ten seconds.
cluster:
  brokers: 3
  controllers: 1
topics:
  - name: orders
    partitions: 6
workload:
  duration: 18 s
faults:
  - at: 2 s
    hung-disk: leader-of-most
    writes: false
    for: 10 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 4 s
  findings: failover
