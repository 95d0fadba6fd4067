# The leader receives data from its followers and the controller, but everything that it sends is lost.
summary: Everything that the busiest leader sends to nodes and clients is lost, but it still receives their data.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 28 s
faults:
  - at: 2 s
    cut: leader-of-most
    direction: from-target
    for: 20 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
  findings: broker
