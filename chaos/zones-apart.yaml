summary: Every zone is 20 ms away from the others for the whole run, and one of them dies.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 14 s
faults:
  - at: 0 s
    slow-link: all
    latency: 20 ms
    for: 12 s
  - at: 4 s
    kill: zone c
    for: 3 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 3 s
  findings: broker
