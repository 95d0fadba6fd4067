# The recovery time is measured from the restart of the nodes.
summary: All nodes are killed at the same moment, and started again after a second.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 12 s
faults:
  - at: 2 s
    kill: all
    for: 1 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-after-healing: < 3 s
