summary: One node after the other stands still for half a second, and then all of them for four seconds.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 20 s
faults:
  - at: 1 s
    pause: next
    for: 500 ms
    times: 6
    every: 2 s
  - at: 13 s
    pause: all
    for: 4 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  leader-changes: 0
