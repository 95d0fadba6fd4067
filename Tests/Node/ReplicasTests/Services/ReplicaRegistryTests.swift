import Core
import Replicas
import SimulatedStorage
import Testing

@Suite struct ReplicaRegistryTests {
    @Test("all replicas are listed in order after any additions, removals and replacements")
    func order() throws {
        var random = SeededRandom(seed: 1)
        let registry = ReplicaRegistry()
        var slots = [Partition?](repeating: nil, count: 6)
        for step in 0..<200 {
            let slot = Int.random(in: slots.indices, using: &random)
            if let partition = slots[slot].take() {
                registry.remove(partition)
            } else {
                let index = PartitionIndex(rawValue: Int32(slot))
                let partition = try Partition.leader(on: SimulatedFileSystem(), time: 0, index: index)
                slots[slot] = partition
                registry.add(partition)
            }
            guard Bool.random(using: &random) else { continue }
            let expected = slots.compactMap { $0 }.map { ObjectIdentifier($0) }
            let listed = registry.all.map { ObjectIdentifier($0) }
            #expect(listed == expected, "step \(step)")
        }
    }
}
