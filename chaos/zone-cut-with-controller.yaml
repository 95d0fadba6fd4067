# The active controller is cut off too, so the quorum has to elect another before any broker can be fenced.
summary: The zone of the active controller is cut off from all other nodes and from the clients.
topics:
  - name: orders
    partitions: 12
workload:
  producers: 4
  rate: 2000
  consumers: 2
  duration: 28 s
faults:
  - at: 2 s
    cut: active-controller
    for: 18 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
  findings: broker
