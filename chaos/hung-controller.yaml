# The node cannot store the new epoch of the quorum, so it does not find the next controller.
summary: The disk of the active controller, which also leads partitions, hangs for ten seconds.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 18 s
faults:
  - at: 2 s
    hung-disk: active-controller
    for: 10 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 3 s
