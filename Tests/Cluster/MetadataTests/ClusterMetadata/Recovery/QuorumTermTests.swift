import Core
import Messages
import Metadata
import Testing
import Wire

extension MetadataImage {
    /// It has one broker, and ends at offset 0.
    fileprivate init(isUpgraded: Bool) throws {
        self.init()
        let features: [String: FeatureRange] = isUpgraded ? [ReleaseFeature.name: ReleaseFeature.range] : [:]
        let broker = BrokerRegistration(id: 1, epoch: 0, incarnationID: .zero, features: features)
        try self.apply(.registerBroker(broker.record), at: 0, epoch: 1)
    }

    /// Begins a term, after the offset of its control record.
    fileprivate func elected(_ random: UInt64) throws -> MetadataImage {
        var image = self
        for (index, record) in self.recordsOfNewTerm(random: random << 2).enumerated() {
            try image.apply(record, at: self.lastOffset + Int64(2 + index), epoch: 1)
        }
        return image
    }

    fileprivate func grown(to offset: Offset) throws -> MetadataImage {
        var image = self
        try image.apply(.noOp(NoOpRecord()), at: offset, epoch: 1)
        return image
    }

    fileprivate func contains(_ other: MetadataImage) -> Bool {
        self.contains(other.position, before: self.lastOffset + 1)
    }
}

struct QuorumTermTests {
    /// It ends at offset 10 of its first term.
    private let backup: MetadataImage

    init() throws { self.backup = try MetadataImage(isUpgraded: true).elected(1).grown(to: 10) }

    @Test("The first term waits for a broker and for the upgrade, and later ones do not")
    func firstTerm() throws {
        #expect(MetadataImage().recordsOfNewTerm(random: 4).isEmpty)
        #expect(try MetadataImage(isUpgraded: false).recordsOfNewTerm(random: 4).isEmpty)
        var mixed = self.backup
        try mixed.apply(
            .registerBroker(BrokerRegistration(id: 2, epoch: 0, incarnationID: .zero).record), at: 11, epoch: 1)
        let term = try #require(try mixed.elected(7).term)
        #expect([term.number, term.id, term.previousID, term.previousEnd.rawValue] == [2, 7, 1, 11])
    }

    @Test("A copy contains what came before it, and nothing else, however far it grows")
    func copy() throws {
        let copy = try self.backup.elected(3).grown(to: 1000)
        #expect(copy.contains(self.backup))
        #expect(try !copy.contains(self.backup.grown(to: 11)))
        #expect(try !copy.contains(self.backup.elected(2)))
        #expect(try !copy.contains(self.backup.elected(2).elected(4)))
        #expect(try !self.backup.contains(self.backup.grown(to: 11)))
        #expect(try copy.grown(to: Offset(MetadataLeap.offsets)).contains(self.backup.elected(2)))
    }

    @Test("A snapshot keeps the latest terms")
    func snapshot() throws {
        var image = self.backup
        for number in 2...QuorumTerm.countMax + 1 {
            for record in image.recordsOfNewTerm(random: UInt64(number) << 2) {
                try image.apply(record, at: image.lastOffset + 2, epoch: 1)
            }
        }
        var loaded = MetadataImage()
        for record in image.snapshotRecords() { try loaded.apply(record, at: image.lastOffset, epoch: 1) }
        #expect(loaded.position == image.position)
        #expect(loaded.configuration(of: QuorumLineage.resource).count == Int(QuorumTerm.countMax))
        #expect(try loaded.contains(self.backup.elected(2)))
        #expect(!loaded.contains(self.backup))
    }

    @Test("A position is read from its text")
    func text() {
        #expect(self.backup.position.text == "10:1:1")
        #expect(MetadataPosition(text: "10:1:1") == self.backup.position)
        #expect(MetadataPosition(text: "10")?.text == "10")
        for text in ["", "zone-a", "10:1", "10:-1:1", "10:\(Int64.max):1"] {
            #expect(MetadataPosition(text: text) == nil)
        }
    }

    @Test("A leader refuses a node of its epoch at once, and one of a later epoch when it has committed since")
    func check() throws {
        let copy = try self.backup.elected(3).grown(to: 99)
        let other = try self.backup.elected(2).position
        var check = HistoryCheck(epoch: 5)
        func refuses(_ position: MetadataPosition, in epoch: LeaderEpoch, committed: Offset = 100) -> Bool {
            check.refuses(position, in: epoch, image: copy, endOffset: committed, highWatermark: committed)
        }
        #expect(
            [refuses(self.backup.position, in: 5), refuses(other, in: 4), refuses(other, in: 5)] == [
                false, false, true,
            ])
        #expect(
            [refuses(other, in: 6), refuses(other, in: 6), refuses(other, in: 6, committed: 101)] == [
                false, false, true,
            ])
    }
}
