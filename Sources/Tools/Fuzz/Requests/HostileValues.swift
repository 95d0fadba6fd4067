import Core
import Generator
import Messages
import Wire

/// Generates the values of fields: those of correct clients, and invalid ones.
///
/// Valid requests must not disturb the other clients. There are only a few names, so that few topics are created, and
/// requests on behalf of a node contain the id of a node outside the cluster.
struct HostileValues {
    private let clusterID: String
    private var random: SeededRandom
    private var batches: HostileBatches
    private var api = APIKey.metadata
    var identities = LearnedIdentities()
    /// The group member that sends the current request.
    private var member: LearnedIdentities.Member
    private var producer: LearnedIdentities.Producer

    init(clusterID: String, random: SeededRandom) {
        self.clusterID = clusterID
        self.random = random
        self.batches = HostileBatches(random: SeededRandom(seed: ~self.random.next()))
        self.member = self.identities.members[0]
        self.producer = self.identities.producers[0]
    }

    /// Starts a request of `api`.
    mutating func begin(_ api: APIKey) {
        self.api = api
        self.member = self.pick(self.identities.members)
        self.producer = self.pick(self.identities.producers)
        self.batches.producer = self.isOneIn(2) ? self.producer : nil
        // Without ids, the request creates a new producer or group member.
        if api == .initProducerId, self.isOneIn(2) { (self.producer.id, self.producer.epoch) = (.none, .none) }
        if api == .joinGroup, self.isOneIn(4) { self.member.id = "" }
    }

    mutating func below(_ bound: Int) -> Int { Int(self.random.next() % UInt64(bound)) }

    mutating func isOneIn(_ count: Int) -> Bool { self.below(count) == 0 }

    private mutating func pick<Element>(_ elements: [Element]) -> Element { elements[self.below(elements.count)] }

    // MARK: Numbers

    private static let extremes: [Int64] = [
        .min, .min + 1, Int64(Int32.min), -32_769, -32_768, -129, -128, -3, -2, -1, 0, 1, 127, 128, 32_767, 32_768,
        65_535,
        65_536, 10_001, 1_000_001, Int64(Int32.max) - 1, Int64(Int32.max), Int64(UInt32.max), 1 << 53, .max - 1, .max,
    ]

    /// Quorum requests. All nodes would follow a much higher epoch, which is correct behavior, so it is not generated.
    static let quorum: Set<APIKey> = [.vote, .beginQuorumEpoch, .endQuorumEpoch]
    /// Requests in which a node identifies itself.
    private static let ofNodes: Set<APIKey> = [
        .brokerRegistration, .brokerHeartbeat, .unregisterBroker, .controllerRegistration, .alterPartition,
        .assignReplicasToDirs, .allocateProducerIds,
    ]

    mutating func integer() -> Int64 {
        self.isOneIn(4) ? Int64(bitPattern: self.random.next()) : self.pick(Self.extremes)
    }

    /// An invalid number for `field`.
    mutating func integer(_ field: FieldDefinition) -> Int64 {
        if Self.quorum.contains(self.api), field.name.contains("Epoch") { return Int64(self.below(6)) - 3 }
        if Self.ofNodes.contains(self.api), Self.isNode(field) {
            return self.pick([-2, 77, 1 << 20, Int64(Int32.max)])
        }
        // A request may create 10,000 partitions, which keeps the disk busy for a long time.
        if field.name == "NumPartitions" || field.name == "Count" {
            return self.pick([.min, -7, 0, 20_001, 1_000_001, 1 << 31 - 1])
        }
        return self.integer()
    }

    mutating func plainInteger(_ field: FieldDefinition) -> Int64 {
        if Self.isNode(field) { return Self.ofNodes.contains(self.api) ? 77 : self.pick([-1, 0, 1]) }
        switch field.name {
        case "NumPartitions", "Count", "ReplicationFactor": return self.pick([-1, 1, 1, 2])
        case "Acks": return self.pick([-1, 0, 1])
        case "ResourceType": return self.pick([2, 2, 2, 4, 8, 16, 32])
        case "Timestamp": return self.pick([-1, -2, -3, -4, 0, 1_700_000_000_000])
        case "MinBytes": return self.pick([0, 1])
        case "GenerationId", "GenerationIdOrMemberEpoch": return Int64(self.member.generation)
        case "ProducerId", "V3AndBelowProducerId": return self.producer.id.rawValue
        case "ProducerEpoch", "V3AndBelowProducerEpoch": return Int64(self.producer.epoch.rawValue)
        default: break
        }
        if field.name.contains("Bytes") { return Int64(1 << self.below(21)) }
        if field.name.hasSuffix("Ms") { return Int64(self.below(60)) }
        return Int64(self.below(5)) - 1
    }

    private static func isNode(_ field: FieldDefinition) -> Bool {
        field.entityType == "brokerId" || field.name.hasSuffix("ReplicaId") || field.name.hasSuffix("NodeId")
            || field.name.hasSuffix("BrokerId") || field.name.hasSuffix("VoterId")
            || field.name.hasSuffix("ControllerId")
    }

    // MARK: Texts and bytes

    private static let topics = ["fuzz-0", "fuzz-1", "fuzz-2", "fuzz-3", "fuzz.4", "fuzz_4", "__consumer_offsets"]
    private static let configs = [
        "retention.ms", "segment.bytes", "cleanup.policy", "flush.messages", "max.message.bytes", "undeclared",
        "message.timestamp.type", "index.interval.bytes",
    ]

    mutating func plainString(_ field: FieldDefinition) -> String {
        if field.name == "ClusterId" { return self.clusterID }
        if Self.quorum.contains(self.api) || self.api == .fetchSnapshot || self.api == .describeQuorum,
            field.name.hasPrefix("Topic") || field.name == "Name"
        {
            return "__cluster_metadata"
        }
        if let name = self.identity(field) { return name }
        if field.entityType == "topicName" || field.name.hasPrefix("Topic") { return self.pick(Self.topics) }
        switch field.name {
        case "ResourceName": return self.pick(Self.topics + ["", "0"])
        case "Name", "ConfigurationKeys": return self.pick(self.isOneIn(3) ? Self.topics : Self.configs)
        case "Value": return self.pick(["1", "-1", "1000000", "compact", "delete", "zstd", "LogAppendTime", "x"])
        case "Host": return "127.0.0.1"
        default: return self.pick(["", "a", "fuzz", "consumer", "PLAINTEXT"])
        }
    }

    /// The value of `field` if it identifies the sender of the current request; otherwise nil.
    private func identity(_ field: FieldDefinition) -> String? {
        switch field.name {
        case "GroupId", "Groups", "GroupsNames": self.member.group
        case "MemberId": self.member.id
        case "TransactionalId", "V3AndBelowTransactionalId", "TransactionalIds": self.producer.transactionalID
        case "ProtocolType": "consumer"
        case "ProtocolName": "range"
        case "Name" where self.api == .joinGroup: "range"
        default: nil
        }
    }

    /// An invalid string; many are not valid UTF-8.
    mutating func hostileString() -> ByteSlice {
        switch self.below(12) {
        case 0: return .empty
        case 1: return ByteSlice([UInt8](repeating: 0xff, count: 10_923))
        case 2: return ByteSlice([UInt8](repeating: 0xff, count: self.pick([1, 3, 10_922, 32_767])))
        case 3: return ByteSlice([UInt8](repeating: 0x61, count: self.pick([249, 250, 32_700, 32_767])))
        case 4: return ByteSlice(Array("..".utf8))
        case 5: return ByteSlice(Array("../../etc/passwd".utf8))
        case 6: return ByteSlice([0, 0, 0])
        case 7: return ByteSlice(Array("a,b,,c=,\"\\\n\r\u{1b}[2J%s%n{}".utf8))
        case 8: return ByteSlice([UInt8](repeating: 0xc3, count: 100))
        case 9: return ByteSlice(Array("9223372036854775808".utf8))
        case 10: return ByteSlice(Array("🐦漢é".utf8))
        default: return self.bytes()
        }
    }

    mutating func bytes() -> ByteSlice {
        let count = self.below(self.isOneIn(20) ? 5000 : 40)
        return ByteSlice((0..<count).map { _ in UInt8(truncatingIfNeeded: self.random.next()) })
    }

    mutating func uuid() -> KafkaUUID {
        switch self.below(4) {
        case 0: .zero
        case 1: KafkaUUID(high: 0, low: 1)
        case 2: KafkaUUID(high: .max, low: .max)
        default: KafkaUUID(high: self.random.next(), low: self.random.next())
        }
    }

    mutating func records(isSound: Bool) -> ByteSlice { isSound ? self.batches.sound() : self.batches.hostile() }

    /// The bytes with random changes, deletions and insertions.
    mutating func damage(_ bytes: ByteSlice) -> ByteSlice {
        var array = bytes.array
        for _ in 0...self.below(4) where !array.isEmpty {
            let place = self.isOneIn(2) ? self.below(min(array.count, 40)) : self.below(array.count)
            switch self.below(6) {
            case 0: array.removeSubrange(place...)
            case 1: array.remove(at: place)
            case 2: array.insert(UInt8(truncatingIfNeeded: self.random.next()), at: place)
            case 3: array[place] = self.pick([0, 0x7f, 0x80, 0xff])
            default: array[place] ^= 1 << UInt8(self.below(8))
            }
        }
        return ByteSlice(array)
    }
}
