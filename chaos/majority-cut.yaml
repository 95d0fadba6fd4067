# The remaining node has no quorum and no second replica. It must not acknowledge records until the links are restored.
summary: Two of three nodes, the controller among them, are cut off from the third node and from all clients.
topics:
  - name: orders
    partitions: 6
workload:
  duration: 24 s
faults:
  - at: 2 s
    cut: majority
    for: 8 s
expect:
  lost: 0
  duplicated: 0
  reordered: 0
  other-anomalies: 0
  client-errors: 0
  recovery-after-healing: < 5 s
