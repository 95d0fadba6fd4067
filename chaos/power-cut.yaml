# The nodes have default configs. The recovery time is measured from their restart.
summary: All nodes lose power at the same moment, three times, while clients write, commit and copy in transactions.
topics:
  - name: orders
    partitions: 6
  - name: copies
    copy-of: orders
workload:
  group-members: 2
  share-members: 2
  warm-up: 3 s
  duration: 20 s
  settle: 60 s
faults:
  - at: 2 s
    power-cut: all
    for: 1 s
    times: 3
    every: 6 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  group-skipped: 0
  group-read-again: 0
  share-skipped: 0
  recovery-after-healing: < 5 s
