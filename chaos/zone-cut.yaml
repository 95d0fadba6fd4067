# The connections stay open, so only a timeout detects the failure.
summary: One zone is cut off from all other nodes and from the clients.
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
    cut: zone b
    for: 18 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
  findings: broker
