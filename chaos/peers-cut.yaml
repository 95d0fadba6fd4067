# Its heartbeats arrive, so its session never expires.
summary: The busiest leader cannot reach the other brokers, but the controllers and the clients.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 18 s
faults:
  - at: 2 s
    cut: leader-of-most
    clients: false
    controllers: false
    for: 10 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
  findings: failover
