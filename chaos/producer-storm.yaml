summary: The busiest leader is killed while thirty more producers begin to write.
topics:
  - name: orders
    partitions: 12
workload:
  producers: 2
  rate: 1000
  duration: 12 s
faults:
  - at: 1 s
    storm: 30
    rate: 9000
    for: 8 s
  - at: 4 s
    kill: leader-of-most
    for: 3 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 3 s
  findings: broker
