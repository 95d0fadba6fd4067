import Core
import Messages
import Metadata

extension StreamsTopology {
    /// The visit of a subtopology in a pass over all of them.
    private struct Visit: Comparable {
        let pass: Int
        let position: Int

        static func < (lhs: Visit, rhs: Visit) -> Bool { (lhs.pass, lhs.position) < (rhs.pass, rhs.position) }
    }

    /// The partition counts of the repartition topics before copartitioning. A topic without a stated count gets the
    /// largest count among the inputs of its writer. Topics whose count cannot be derived are missing from the result.
    ///
    /// Kafka passes over the subtopologies repeatedly, and uses the inputs whose counts are known at that moment. The
    /// result depends on the order, and existing topics must fit whichever broker created them, so the order is
    /// Kafka's. Only the visits that can decide something take place.
    func repartitionCounts(_ sourceCount: (String) -> Int32?) -> [String: Int32] {
        let ordered = self.subtopologiesInKafkasOrder
        var counts: [String: Int32] = [:]
        var readers: [String: [Int]] = [:]
        var visits = MinHeap<Visit>()
        for (position, subtopology) in ordered.enumerated() {
            for topic in subtopology.repartitionSourceTopics {
                readers[topic.name, default: []].append(position)
                if topic.partitions != 0 { counts[topic.name] = topic.partitions }
            }
            visits.add(Visit(pass: 0, position: position))
        }
        var isDone = ordered.map { _ in false }
        while let visit = visits.pop() {
            guard !isDone[visit.position] else { continue }
            let subtopology = ordered[visit.position]
            let known =
                subtopology.sourceTopics.compactMap(sourceCount)
                + subtopology.repartitionSourceTopics.compactMap { counts[$0.name] }
            guard let largest = known.max() else { continue }
            isDone[visit.position] = true
            for topic in subtopology.repartitionSinkTopics where counts[topic] == nil {
                counts[topic] = largest
                for reader in readers[topic] ?? [] {
                    visits.add(Visit(pass: visit.pass + (reader > visit.position ? 0 : 1), position: reader))
                }
            }
        }
        return counts
    }

    /// The order of a Java hash map by id: by bucket, and within a bucket by insertion.
    var subtopologiesInKafkasOrder: [Subtopology] {
        var bucketCount = 16
        while self.subtopologies.count * 4 > bucketCount * 3 { bucketCount *= 2 }
        let buckets = self.subtopologies.map { subtopology in
            let hash = UInt32(bitPattern: subtopology.subtopologyId.javaHashCode)
            return Int(hash ^ (hash >> 16)) % bucketCount
        }
        return buckets.indices.sorted { (buckets[$0], $0) < (buckets[$1], $1) }.map { self.subtopologies[$0] }
    }
}
