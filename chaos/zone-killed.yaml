summary: All nodes of one zone die at once under load.
topics:
  - name: orders
    partitions: 12
workload:
  producers: 4
  rate: 2000
  consumers: 2
  duration: 10 s
faults:
  - at: 1 s
    kill: zone b
    for: 6 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
  findings: broker
