# Each kind of topic meets each kind of client. The operator's ceiling is half of what the producers want.
summary: All features work together in a secured cluster, while nodes are killed and frozen and an operator changes things.
cluster:
  nodes: 5
  secured: true
  config:
    apus.balancer.mode: membership
    apus.balancer.stable.ms: 500
    apus.balancer.interval.ms: 1000
    apus.balancer.disk.percent.max: 100
    offsets.topic.num.partitions: 3
    transaction.state.log.num.partitions: 3
    share.coordinator.state.topic.num.partitions: 3
topics:
  - name: local
    partitions: 2
  - name: tiered
    partitions: 2
    storage: tiered
    schema: true
  - name: cloud
    partitions: 2
    storage: cloud
    schema: true
  - name: mirrored-tiered
    partitions: 2
    storage: tiered
    mirrored: true
  - name: mirrored-cloud
    partitions: 2
    storage: cloud
    mirrored: true
  - name: copy-in-cloud
    copy-of: mirrored-tiered
    storage: cloud
  - name: copy-in-tiers
    copy-of: cloud
    storage: tiered
workload:
  producers: 2
  rate: 300
  record-size: 500
  group-members: 2
  share-members: 2
  drill: true
  warm-up: 3 s
  duration: 57 s
  settle: 90 s
faults:
  - at: 0 ms
    operator: 300 ms
    for: 50 s
  - at: 2 s
    kill: next
    for: 2 s
    times: 5
    every: 11 s
  - at: 7 s
    pause: leader-of-most
    for: 3 s
    times: 3
    every: 22 s
  - at: 18 s
    pause: active-controller
    for: 3 s
    times: 2
    every: 22 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  acknowledged: ">= 10000"
  group-skipped: 0
  share-skipped: 0
  schemas-lost: 0
  findings: broker
