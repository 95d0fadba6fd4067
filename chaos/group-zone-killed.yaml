summary: All nodes of one zone die at once, among them the coordinator of a consumer group.
cluster:
  nodes: 6
topics:
  - name: orders
    partitions: 12
workload:
  producers: 2
  rate: 1200
  group-members: 3
  duration: 12 s
faults:
  - at: 1 s
    kill: zone a
    for: 3 s
  - at: 7 s
    kill: zone b
    for: 3 s
expect:
  lost: 0
  duplicated: 0
  client-errors: 0
  group-skipped: 0
  group-read-again: 0
  group-rebalances: 0
  group-pause-max: < 2 s
  findings: broker
