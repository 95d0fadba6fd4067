summary: The active controller's clock jumps an hour ahead, and back.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 10 s
faults:
  - at: 2 s
    clock: active-controller
    shift: 3600 s
    for: 4 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  pause-max: < 2 s
  findings: clock
