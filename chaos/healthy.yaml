summary: A healthy cluster under load finds nothing wrong with itself.
topics:
  - name: orders
    partitions: 12
workload:
  producers: 4
  rate: 2000
  consumers: 2
  group-members: 3
  duration: 15 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  findings: none
