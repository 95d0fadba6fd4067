summary: The disk of the busiest leader takes 20 ms a write and 200 ms a sync for ten seconds.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 15 s
faults:
  - at: 1 s
    slow-disk: leader-of-most
    write: 20 ms
    sync: 200 ms
    for: 10 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  pause-max: < 5 s
  leader-changes: 0
