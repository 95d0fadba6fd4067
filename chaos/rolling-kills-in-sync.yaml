# Like rolling-kills, but the next node is killed only when all replicas are in sync. Use this scenario to compare
# clusters, because it also waits for nodes that start slowly.
summary: Three nodes are killed with kill -9 in turn, the next one when the last is in sync again.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 8 s
faults:
  - at: 1 s
    roll: all
    by: kill
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
