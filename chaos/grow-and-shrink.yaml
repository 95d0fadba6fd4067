# Node 0 runs the balancer whenever it is up. The rate is low, so that the kills interrupt moves.
summary: Three brokers join and are decommissioned again, while old and new brokers are killed.
cluster:
  nodes: 3
  spares: 3
  config:
    apus.balancer.mode: membership
    apus.balancer.bytes.per.second: 500000
    apus.balancer.stable.ms: 500
    apus.balancer.interval.ms: 1000
    apus.balancer.disk.percent.max: 100
    replica.fetch.max.bytes: 65536
    offsets.topic.num.partitions: 6
topics:
  - name: orders
    partitions: 12
workload:
  producers: 2
  rate: 300
  record-size: 1000
  consumers: 1
  group-members: 2
  warm-up: 5 s
  duration: 25 s
faults:
  - at: 0 ms
    join: node 3 and node 4 and node 5
  - at: 1500 ms
    kill: node 0
    for: 1 s
  - at: 4 s
    kill: node 4
    for: 1 s
  - at: 15 s
    decommission: node 3 and node 4 and node 5
  - at: 16 s
    kill: node 5
    for: 1 s
  - at: 19 s
    kill: node 0
    for: 1 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  group-skipped: 0
  pause-max: < 3 s
