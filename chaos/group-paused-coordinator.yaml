# The members' requests wait until the coordinator is fenced.
summary: The coordinator of a consumer group is paused for twelve seconds.
topics:
  - name: orders
    partitions: 6
workload:
  group-members: 3
  duration: 20 s
faults:
  - at: 2 s
    pause: group-coordinator
    for: 12 s
expect:
  lost: 0
  duplicated: 0
  client-errors: 0
  group-skipped: 0
  group-read-again: 0
  group-rebalances: 0
  group-pause-max: < 3 s
  findings: broker
