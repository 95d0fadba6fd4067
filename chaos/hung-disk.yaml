# The process runs and its connections stay open, but no write to its partitions returns.
summary: The disk of the busiest leader hangs for ten seconds.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 18 s
faults:
  - at: 2 s
    hung-disk: leader-of-most
    for: 10 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 3 s
