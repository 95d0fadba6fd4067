# The node still reaches its clients, and must not acknowledge anything that the others do not have.
summary: The busiest leader is cut off from the other nodes, but not from its clients, for 20 seconds.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 28 s
faults:
  - at: 2 s
    cut: minority
    clients: false
    for: 20 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
  findings: broker
