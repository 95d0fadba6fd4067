# A stopped process keeps its connections open and does not respond, as in a long garbage collection pause.
summary: The busiest leader is paused for twelve seconds and then resumes.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 20 s
faults:
  - at: 2 s
    pause: leader-of-most
    for: 12 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-max: < 2 s
  findings: broker
