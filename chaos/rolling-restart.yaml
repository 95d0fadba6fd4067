# As in an upgrade, each node receives SIGTERM and is restarted. The next node follows when all replicas are in sync.
summary: Every node is restarted in turn under load, and no client sees an error.
topics:
  - name: orders
    partitions: 12
workload:
  producers: 4
  rate: 2000
  consumers: 2
  duration: 15 s
faults:
  - at: 1 s
    roll: all
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  pause-max: < 2 s
