import Core
import Messages
import Metadata
import Schemas
import Testing
import Wire

@Suite("Ids after records may have been lost")
struct RegistryCoordinatorTests {
    private typealias Log = [(record: RegistryRecord, epoch: Int32)]

    private static let topic = KafkaUUID(high: 5, low: 5)
    /// The seconds from the start of 2025 to minute 0 of the tests, in January 2027.
    private static let line: Int32 = 64_310_400

    private func image(uncleanlyElectedIn epoch: Int? = nil) throws -> MetadataImage {
        var image = MetadataImage()
        var topic = TopicRecord()
        topic.name = InternalTopic.schemas
        topic.topicId = TopicID(Self.topic)
        try image.apply(.topic(topic), at: 0, epoch: 0)
        guard let epoch else { return image }
        var report = ConfigRecord()
        report.resourceType = LossReportStore.resource.kind.rawValue
        report.resourceName = LossReportStore.resource.name
        report.name = "apus.loss.\(Self.topic).0.\(epoch)"
        report.value = ""
        try image.apply(.config(report), at: 1, epoch: 0)
        return image
    }

    /// The leader of an epoch. It appends the records of each command to its log.
    private struct Leader {
        var machine: RegistryCoordinator
        private(set) var log: Log = []
        var context: MachineContext

        /// - Parameter isStart: whether it is the first leader since the cluster has started.
        init(
            _ image: MetadataImage, log: Log = [], epoch: Int32 = 0, minutes: Int64 = 0, seconds: Int64 = 0,
            isStart: Bool = false
        ) {
            let elapsed: Int64 = minutes * 60_000 + seconds * 1000
            self.machine = RegistryCoordinator(hasMetLeader: !isStart)
            self.context = MachineContext(
                now: Instant(nanoseconds: 0), time: Timestamp(1_800_000_000_000 + elapsed), appendOffset: 0,
                leaderEpoch: LeaderEpoch(epoch))
            for (record, epoch) in log { self.append([record], epoch: epoch) }
            self.machine.metadataChanged(image)
            self.append(self.machine.activated(self.context).records, epoch: epoch)
        }

        private mutating func append(_ records: [RegistryRecord], epoch: Int32) {
            for record in records {
                self.machine.apply(record, at: self.machine.registry.endOffset, epoch: LeaderEpoch(epoch))
                self.log.append((record, epoch))
            }
        }

        mutating func take<Value>(_ outcome: RegistryCoordinator.Outcome<Value>) throws -> Value {
            self.append(outcome.records, epoch: self.context.leaderEpoch.rawValue)
            return try outcome.response.get()
        }

        func registration(_ number: UInt64) -> Registration {
            Registration(
                RegistryHarness.schema(number), under: Subject("s\(number)"), checkedAgainst: self.machine.registry)
        }

        /// Lets a second pass if the id would not be below the line.
        mutating func reserve(_ number: UInt64) throws -> Registration {
            var trial = self.machine
            let outcome = trial.reserveID(for: self.registration(number), self.context)
            if outcome.records.count > 1 { self.context.time += 1000 }
            return try self.reserveNow(number)
        }

        mutating func reserveNow(_ number: UInt64) throws -> Registration {
            var registration = self.registration(number)
            registration.reservedID = try self.take(self.machine.reserveID(for: registration, self.context))
            return registration
        }

        mutating func register(_ registration: Registration) throws -> Int32? {
            try self.take(self.machine.register(registration, self.context))?.version.id
        }
    }

    /// Loads a log as the leader of an epoch, and registers a schema.
    private func newID(
        after log: inout Log, epoch: Int32, _ image: MetadataImage, minutes: Int64 = 0, isStart: Bool = false
    )
        throws -> Int32?
    {
        var leader = Leader(image, log: log, epoch: epoch, minutes: minutes, isStart: isStart)
        let id = try leader.register(leader.reserve(UInt64(log.count)))
        log = leader.log
        return id
    }

    private func imageWithMirror() throws -> MetadataImage {
        var (image, link) = (try self.image(), ConfigRecord())
        (link.resourceType, link.resourceName, link.name, link.value) = (4, "-2", "apus.mirror.link.old", "")
        try image.apply(.config(link), at: 1, epoch: 0)
        return image
    }

    @Test("The id of a schema that was never committed is not handed out again")
    func uncommittedSchema() throws {
        var old = Leader(try self.image())
        #expect(try old.register(old.registration(70)) == nil)
        let registration = try old.reserve(70)
        var committed = old.log
        #expect(try old.register(registration) == 1)
        #expect(try self.newID(after: &committed, epoch: 1, self.image()) == 2)
    }

    @Test("Nor is the id of an import that was never committed")
    func uncommittedImport() throws {
        var old = Leader(try self.image())
        let mode = old.machine.run(old.context) { registry throws(RegistryError) in
            (try registry.setMode(.importing, of: Subject("s70"), force: true, owner: ""), ())
        }
        try old.take(mode)
        var registration = old.registration(70)
        registration.id = 5
        #expect(try old.take(old.machine.reserveID(for: registration, old.context)) == nil)
        var committed = old.log
        #expect(try old.register(registration) == 5)
        #expect(try self.newID(after: &committed, epoch: 1, self.image()) == 6)

        let versions: [Registry.Imported] = [("a", 9), ("b", 7), (":.eu:a", 2)].map { name, id in
            (VersionKey(Subject(name), 1), SubjectVersion(1, id: id), RegistryHarness.schema(UInt64(id)))
        }
        let unreserved = old.machine.registry.unreservedIDs(of: versions)
        #expect(unreserved == [Subject.defaultContext: 9, Subject(":.eu:a").context: 2])
    }

    @Test("Calls for one schema share a reservation, unless the log has refused it or it is old")
    func sharedReservation() throws {
        var leader = Leader(try self.image())
        let refused = leader.machine.reserveID(for: leader.registration(7), leader.context)
        _ = leader.machine.refused(refused.records, .notEnoughReplicas, leader.context)
        let calls = try [8, 7, 8, 9].map { try leader.reserve($0) }
        #expect(calls.map(\.reservedID) == [1, 2, 1, 3])
        #expect(try calls.reversed().map { try leader.register($0) } == [3, 1, 2, 1])
        #expect(try leader.reserve(10).reservedID == 4)
        leader.context.now = leader.context.now + .seconds(60)
        #expect(try leader.reserve(10).reservedID == 5)
    }

    @Test("A reserved id is given up after an import, and when a leap is due")
    func overtakenReservation() throws {
        var leader = Leader(try self.image())
        let first = try leader.reserve(7)
        let outcome = leader.machine.run(leader.context) { registry throws(RegistryError) in
            try registry.take([], highestIDs: [Subject.defaultContext: 50])
        }
        _ = try leader.take(outcome)
        #expect(try leader.register(first) == nil)
        #expect(try leader.register(leader.reserve(7)) == 51)
        let second = try leader.reserve(8)
        leader.machine.metadataChanged(try self.imageWithMirror())
        #expect(try leader.register(second) == nil)
        #expect(try leader.register(leader.reserve(8)) ?? 0 > 2_000_000)
    }

    @Test("With a mirror, ids also leap after the next id was imported in the mode IMPORT")
    func importedNextID() throws {
        var leader = Leader(try self.imageWithMirror())
        let (subject, next) = (Subject("s7"), leader.machine.registry.floorID)
        let outcome = leader.machine.run(leader.context) { registry throws(RegistryError) in
            (try registry.setMode(.importing, of: subject, force: true, owner: ""), ())
        }
        try leader.take(outcome)
        var registration = leader.registration(7)
        registration.id = next
        #expect(try leader.register(registration) == next)
        #expect(try leader.register(leader.reserve(8)) == next + 2_000_000)
    }

    @Test("Ids go on after a clean election, and leap once after an unclean one")
    func uncleanElection() throws {
        var log: Log = []
        #expect(try self.newID(after: &log, epoch: 0, self.image()) == 1)
        #expect(try self.newID(after: &log, epoch: 1, self.image()) == 2)
        #expect(try self.newID(after: &log, epoch: 2, self.image(uncleanlyElectedIn: 2)) == Self.line + 1_000_000)
        #expect(
            try self.newID(after: &log, epoch: 3, self.image(uncleanlyElectedIn: 2), minutes: 1) == Self.line
                + 1_000_001)
    }

    @Test("Ids leap once for a mirror, and again over imported ones that come near")
    func mirror() throws {
        let image = try self.imageWithMirror()
        var log: Log = []
        let first = try #require(try self.newID(after: &log, epoch: 0, image))
        #expect(try first > 2_000_000 && self.newID(after: &log, epoch: 1, image, minutes: 1) == first + 1)
        var leader = Leader(image, log: log, epoch: 2, minutes: 2)
        #expect(RegistryCoordinator.hasLeapt(leader.machine.registry, for: image))
        var unaware = Registry()
        unaware.apply(.floor(1, epoch: 0), at: 0)
        #expect(!RegistryCoordinator.hasLeapt(unaware, for: image))
        for (number, id) in [(1, 5_000_001), (2, first + 3_000_000)] as [(Int32, Int32)] {
            let version = (
                VersionKey(Subject("b"), number), SubjectVersion(number, id: id), RegistryHarness.schema(UInt64(id))
            )
            _ = try leader.take(
                leader.machine.run(leader.context) { registry throws(RegistryError) in try registry.take([version]) })
            let next = try leader.register(leader.reserve(UInt64(id) + 1))
            #expect(next == (number == 1 ? first + 2 : first + 4_000_120))
        }
    }

    @Test("A mirror and its source that start in the same second hand out different ids")
    func simultaneousStarts() throws {
        var (source, standby): (Log, Log) = ([], [])
        _ = try self.newID(after: &source, epoch: 0, self.image())
        let own = try #require(try self.newID(after: &standby, epoch: 0, self.imageWithMirror()))
        #expect(try self.newID(after: &source, epoch: 1, self.image(), minutes: 1, isStart: true) == Self.line + 60)
        #expect(
            try self.newID(after: &standby, epoch: 1, self.imageWithMirror(), minutes: 1, isStart: true) == own + 60)
        #expect(own >= Self.line + 200_000)
    }

    @Test(
        "A copy of all disks never hands out an id again that was below the line",
        arguments: [0, 500_000_000] as [Int32])
    func olderCopy(imported: Int32) throws {
        var first = Leader(try self.image(), isStart: true)
        #expect(try first.register(first.reserve(1)) == 1)
        _ = try first.take(
            first.machine.run(first.context) { registry throws(RegistryError) in
                try registry.take([], highestIDs: [Subject.defaultContext: imported])
            })
        let copy = first.log
        var ids: [Int32] = []
        for round in 0..<3 as Range<Int64> {
            var leader = Leader(try self.image(), log: copy, epoch: 1, minutes: round, isStart: true)
            // The next copy is put back in the second in which this one hands out its last id.
            for number in 2..<62 as Range<UInt64> {
                ids.append(try #require(try leader.register(leader.reserve(number))))
            }
            #expect(leader.context.time == Timestamp(1_800_000_000_000 + (round + 1) * 60_000))
        }
        #expect(ids == Array(ids[0]..<ids[0] + 180) && ids[0] > imported)
    }

    @Test(
        "500 schemas get ids right after a start, and other ids than in a copy that has started two seconds earlier",
        arguments: [false, true])
    func burst(isCopyAhead: Bool) throws {
        func register(after log: Log, from first: UInt64, seconds: Int64) throws -> (ids: [Int32], log: Log) {
            var leader = Leader(try self.image(), log: log, epoch: 1, seconds: seconds, isStart: true)
            var ids: [Int32] = []
            for number in first..<first + 500 {
                let registration = try leader.reserveNow(number)
                let id = try leader.register(registration)
                ids.append(id ?? 0)
            }
            return (ids, leader.log)
        }
        var copy: Log = []
        _ = try self.newID(after: &copy, epoch: 0, self.image())
        if isCopyAhead { copy = try register(after: copy, from: 1000, seconds: 0).log }
        let lost = try register(after: copy, from: 2000, seconds: 2).ids
        let new = try register(after: copy, from: 3000, seconds: 4).ids
        #expect(lost == Array(lost[0]..<lost[0] + 500))
        #expect(lost[0] > Self.line && new[0] > lost[499])
    }

    @Test("A start each week, with ten schemas and a yearly loss, leaves ids that a mirror can import for 30 years")
    func decades() throws {
        var (log, last): (Log, Int32) = ([], 0)
        for week in 0..<30 * 52 as Range<Int32> {
            let image = try self.image(uncleanlyElectedIn: week < 52 ? nil : Int(week / 52 * 52))
            var leader = Leader(image, log: log, epoch: week, minutes: Int64(week) * 7 * 24 * 60, isStart: true)
            for number in 0..<10 as Range<UInt64> {
                let id = try #require(try leader.reserve(number).reservedID)
                try #require(id > last)
                last = id
            }
            log = [leader.log.last { if case .floor = $0.record { true } else { false } }, leader.log.last].compactMap {
                $0
            }
        }
        #expect(last <= Registry.givenIDMax)
    }

    @Test("A clock that is far off neither stops new ids nor uses them up", arguments: [-57, 60] as [Int64])
    func wrongClock(years: Int64) throws {
        var log: Log = []
        _ = try self.newID(after: &log, epoch: 0, self.image())
        var leader = Leader(try self.image(), log: log, epoch: 1, minutes: years * 525_600, isStart: true)
        let id = try #require(try leader.register(leader.reserveNow(7)))
        #expect(id > 2 && id < 200_000)
        #expect(try leader.register(leader.reserveNow(8)) == id + 1)
    }

    @Test("The mark is due until the metadata has it, and then only a log that ends before it leaps")
    func mark() throws {
        var image = try self.image()
        var log: Log = []
        _ = try self.newID(after: &log, epoch: 0, image)
        var older = log
        _ = try self.newID(after: &log, epoch: 0, image)
        var machine = RegistryCoordinator()
        for (record, _) in log { machine.apply(record, at: machine.registry.endOffset, epoch: 0) }
        let mark = try #require(machine.unstoredMark)
        var config = ConfigRecord()
        config.resourceType = LossReportStore.resource.kind.rawValue
        config.resourceName = LossReportStore.resource.name
        config.name = RegistryMark.key
        config.value = mark.hexadecimal
        try image.apply(.config(config), at: 1, epoch: 0)
        machine.metadataChanged(image)
        #expect(machine.unstoredMark == nil)
        #expect(try self.newID(after: &log, epoch: 1, image) == 3)
        #expect(try self.newID(after: &older, epoch: 1, image) == Self.line + 1_000_000)
    }

    @Test("A leader that has missed the leap of another one leaps further")
    func twoLosses() throws {
        var first: Log = []
        _ = try self.newID(after: &first, epoch: 0, self.image())
        var second = first
        #expect(try self.newID(after: &first, epoch: 2, self.image(uncleanlyElectedIn: 2)) == Self.line + 2_000_000)
        #expect(try self.newID(after: &second, epoch: 4, self.image(uncleanlyElectedIn: 4)) == Self.line + 4_000_000)
    }

    @Test("Ids leap after a restore, because the backup may be older than the last id, and further after a second one")
    func restore() throws {
        var harness = RegistryHarness()
        try harness.register(700, under: "a")
        var first: Log = harness.registry.backupRecords().map { ($0, 0) }
        var second = first
        var lagging = first
        let early = try #require(try self.newID(after: &first, epoch: 0, self.image()))
        #expect(try self.newID(after: &lagging, epoch: 1, self.image(uncleanlyElectedIn: 1)) == early + 1_000_000)
        #expect(
            try early > 1_000_000 && self.newID(after: &second, epoch: 0, self.image(), minutes: 10) == early + 600)
    }

    @Test("The clock tells two restores from one store apart, and each takes ten million ids at most")
    func repeatedRestore() throws {
        var harness = RegistryHarness()
        try harness.register(700, under: "a")
        var first: Log = harness.registry.backupRecords().map { ($0, 0) }
        var second = first
        let early = try self.newID(after: &first, epoch: MetadataLeap.epochs + 3, self.image())
        let late = try self.newID(after: &second, epoch: 2 * MetadataLeap.epochs + 1, self.image(), minutes: 1)
        #expect([early, late] == [Self.line + 10_000_000, Self.line + 10_000_060])
    }

    @Test("If the whole log is lost, ids follow the time")
    func lostLog() throws {
        var first: Log = []
        var second: Log = []
        let early = try #require(try self.newID(after: &first, epoch: 2, self.image(uncleanlyElectedIn: 2)))
        let late = try self.newID(after: &second, epoch: 4, self.image(uncleanlyElectedIn: 4), minutes: 10)
        #expect(early > 1_000_000 && late == early + 2_000_600)
    }
}
