import Coordination
import Core
import Testing
import Wire

struct AssignorTests {
    private static func topic(_ number: Int) -> TopicID { GroupHarness.topicID(number) }

    private static func members(_ count: Int, _ topics: (Int) -> [Int]) -> [Assignor.Member] {
        (0..<count).map { Assignor.Member(id: "m\($0)", topics: topics($0).sorted().map(Self.topic)) }
    }

    /// Checks that each partition of a subscribed topic has exactly one owner, which subscribes to it.
    private static func check(
        _ result: [PartitionsByTopic], _ members: [Assignor.Member], _ counts: [TopicID: Int]
    ) {
        var owned: [TopicID: [PartitionIndex]] = [:]
        for (member, assigned) in zip(members, result) {
            for (topic, partitions) in assigned.topics {
                #expect(member.topics.contains(topic))
                owned[topic, default: []] += partitions
            }
        }
        let subscribed = Set(members.flatMap(\.topics))
        for (topic, count) in counts {
            let expected = subscribed.contains(topic) ? (0..<count).map { PartitionIndex(rawValue: Int32($0)) } : []
            #expect((owned[topic] ?? []).sorted() == expected)
        }
    }

    @Test("Uniform: partition counts differ by at most one, and as few partitions as possible move", arguments: 0..<50)
    func uniform(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let topicCount = Int.random(in: 1...4, using: &random)
        var counts: [TopicID: Int] = [:]
        for topic in 1...topicCount { counts[Self.topic(topic)] = Int.random(in: 1...20, using: &random) }
        let total = counts.values.reduce(0, +)
        var members = Self.members(Int.random(in: 1...8, using: &random)) { _ in Array(1...topicCount) }
        for round in 0..<10 {
            let result = Assignor.uniform.assign(members, partitionCounts: counts)
            Self.check(result, members, counts)
            let sizes = result.map(\.count)
            #expect((sizes.max() ?? 0) - (sizes.min() ?? 0) <= 1)
            #expect(Assignor.uniform.assign(members, partitionCounts: counts) == result)
            // A member keeps as many of its partitions as its share allows.
            let (size, extra) = total.quotientAndRemainder(dividingBy: members.count)
            let before = members.map(\.previous.count).sorted(by: >)
            let keepable = before.enumerated().reduce(0) { $0 + min($1.element, size + ($1.offset < extra ? 1 : 0)) }
            let kept = zip(members, result).reduce(0) { sum, pair in
                sum + pair.0.previous.topics.reduce(0) { $0 + Set(pair.1[$1.key]).intersection($1.value).count }
            }
            #expect(kept == keepable)
            for index in members.indices { members[index].previous = result[index] }
            if Bool.random(using: &random), members.count > 1 {
                members.remove(at: Int.random(in: members.indices, using: &random))
            } else {
                members.append(Assignor.Member(id: "n\(round)", topics: members[0].topics))
            }
        }
    }

    @Test("Mixed subscriptions: no single move would improve the balance", arguments: 0..<50)
    func mixed(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var counts: [TopicID: Int] = [:]
        for topic in 1...5 { counts[Self.topic(topic)] = Int.random(in: 0...12, using: &random) }
        let members = Self.members(6) { _ in (1...5).filter { _ in Bool.random(using: &random) } }
        let result = Assignor.uniform.assign(members, partitionCounts: counts)
        Self.check(result, members, counts)
        for (giver, assigned) in zip(members, result) {
            for topic in assigned.topics.keys {
                for (taker, other) in zip(members, result) where taker.id != giver.id && taker.topics.contains(topic) {
                    #expect(assigned.count <= other.count + 1)
                }
            }
        }
        #expect(Assignor.uniform.assign(members, partitionCounts: counts) == result)
    }

    @Test("Range: consecutive partitions of every topic, static members first")
    func range() {
        var members = Self.members(3) { _ in [1, 2] }
        members[2].instanceID = "i"
        let result = Assignor.range.assign(members, partitionCounts: [Self.topic(1): 4, Self.topic(2): 2])
        #expect(result[2].topics == [Self.topic(1): [0, 1], Self.topic(2): [0]])
        #expect(result[0].topics == [Self.topic(1): [2], Self.topic(2): [1]])
        #expect(result[1].topics == [Self.topic(1): [3]])
    }

    @Test("The hash equals that of Kafka's library for inputs of every length class")
    func hash() {
        // Created with hash4j 0.22.0. Byte i is 7 i + 3.
        let expected: [(Int, UInt64)] = [
            (0, 0x2d06_8005_38d3_94c2), (1, 0x13e6_08bc_156d_efed), (3, 0xa908_8dda_485b_481c),
            (4, 0x6d92_53b1_6c8b_1ed3), (8, 0x6053_9db6_3047_1163), (9, 0xfeff_6683_61d7_23a8),
            (16, 0xb8c8_59b0_f030_b585), (17, 0x714a_0440_8e79_b80f), (33, 0x3e44_983a_d216_79c8),
            (65, 0x8292_18de_4d79_8646), (97, 0x1daa_8327_1a8e_7b7c), (128, 0x6742_5a03_6502_61bf),
            (129, 0xc664_bf33_11c6_abc4), (160, 0xd70d_ea8d_e694_b883), (200, 0x746c_d002_5327_bf5b),
            (240, 0x6455_6dc6_b462_a6cf), (241, 0x8bea_dd3a_8874_fe17), (256, 0x3c38_817f_6d79_c0da),
            (1023, 0xd269_86a0_b85d_cc44), (1024, 0x9b81_661c_641c_72b1), (1025, 0x806c_2072_ed71_3576),
            (1100, 0x8e7e_c0c0_60bb_e423), (2100, 0x1ca1_3369_6e7d_a68d),
        ]
        for (count, hash) in expected {
            #expect(XXH3.hash((0..<count).map { UInt8(truncatingIfNeeded: $0 * 7 + 3) }) == hash)
        }
    }
}
