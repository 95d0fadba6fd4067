# Each interruption is shorter than all timeouts. It should not cause an election or lose a record.
summary: The busiest leader's links fail for 300 ms once a second, and then all its connections are reset.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 18 s
faults:
  - at: 1 s
    cut: leader-of-most
    for: 300 ms
    times: 10
    every: 1 s
  - at: 12 s
    reset: leader-of-most
    times: 3
    every: 500 ms
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
