import Core
import Messages
import Metadata
import Testing
import Wire

@testable import Tables

@Suite("The coordinator of tables")
struct TableCoordinatorTests {
    @Test("a range is committed once, also by a new coordinator, and not for a former leader")
    func repeatedRange() throws {
        let bench = try TableBench()
        let first = try bench.proposal()
        let second = try bench.proposal()
        let file = try bench.commit(first)
        #expect(try bench.refusal(of: second) == .stale)
        try bench.elect()
        #expect(try bench.refusal(of: first) == .stale)
        #expect(try bench.state().positions[0] == first.ranges[0].end)
        var late = try bench.proposal()
        late.ranges[0].leaderEpoch = 2
        #expect(try bench.refusal(of: late) == .stale)
        try bench.expect([file], upTo: 10)
    }

    @Test("the record of a commit fits into a batch, with the most partitions and whatever their history is")
    func recordSize() throws {
        let bench = try TableBench()
        var proposal = try bench.proposal()
        proposal.ranges[0].end.plans = [String(repeating: "p", count: 1000)]
        try bench.commit(proposal)
        var record = try #require(bench.records.last)
        var summary = try #require(bench.summary)
        var position = try #require(summary.positions[0])
        (position.offset, position.markersEnd) = (Offset(1 << 60), Offset(1 << 60))
        (position.epoch, position.markersEpoch) = (LeaderEpoch(Int32.max), LeaderEpoch(Int32.max))
        var sizes: [Int] = []
        for positions in [[:], [PartitionIndex(Int32(TableFeature.partitionsMax)): position]] {
            summary.positions = positions
            record.value = .committed(summary)
            sizes.append(try record.encoded().value?.count ?? 0)
        }
        #expect(sizes[0] + (sizes[1] - sizes[0]) * TableFeature.partitionsMax < (8 << 20) - 1024)
    }

    @Test("after a kill at any step of a commit, the rows match the position", arguments: 0...5)
    func kill(stepCount: Int) throws {
        let bench = try TableBench()
        var files = [try bench.commit()]
        let proposal = try bench.proposal()
        bench.stepsLeft = stepCount
        if try bench.refusal(of: proposal) == nil { files.append(proposal.added[0].key) }
        try bench.elect()
        bench.wait(100)
        try bench.expect(files, upTo: files.count * 10)
        #expect(bench.has(proposal.added[0].key) == (stepCount == 5))
    }

    @Test("a replaced coordinator cannot append")
    func fencing() throws {
        let record = try TableBench().records[0]
        let context = MachineContext(now: Instant(nanoseconds: 0), time: 0, appendOffset: 0, leaderEpoch: 2)
        let call = CallID(rawValue: 0)
        #expect(TableLog().run(call, appending: record, in: 1, context).records.isEmpty)
        #expect(TableLog().run(call, appending: record, in: 2, context).records == [record])
    }

    @Test("after lost records, the newest metadata whose files all exist counts", arguments: [0, 1])
    func lostRecords(keptCount: Int) throws {
        let bench = try TableBench()
        let files = try [bench.commit(), bench.commit()]
        let lost = try bench.commit()
        bench.objects[lost.description] = nil
        bench.records = Array(bench.records.prefix(keptCount))
        try bench.elect()
        try bench.expect(files, upTo: 20)
    }

    @Test("a metadata file without its record counts only after an unclean election", arguments: [false, true])
    func uncleanElection(isUnclean: Bool) throws {
        let bench = try TableBench()
        let files = try [bench.commit(), bench.commit()]
        bench.records.removeLast()
        let log = TopicID(KafkaUUID(high: 9, low: 9))
        try bench.create(InternalTopic.tables, id: log)
        let report = LossReport(
            partition: TopicIDPartition(topicID: log, partition: 0), topic: InternalTopic.tables, leaderEpoch: 3,
            leader: 1, trigger: .request, time: 0, isTiered: false, replicas: [])
        if isUnclean, let record = LossReportStore.record(report) { try bench.apply(.config(record)) }
        try bench.elect()
        try bench.expect(isUnclean ? files : [files[0]], upTo: isUnclean ? 20 : 10)
    }

    @Test("a position goes back only if the log has diverged")
    func divergence() throws {
        let bench = try TableBench()
        let first = try bench.commit()
        var back = try bench.proposal()
        back.ranges[0].end.offset = 8
        #expect(try bench.refusal(of: back) == .invalid("a range ends before its start"))
        back.ranges[0].divergedCount = 4
        let second = try bench.commit(back)
        try bench.elect()
        try bench.expect([first, second], upTo: 8)
        let summary = try #require(bench.summary)
        #expect(summary.divergedCount == 4)
        #expect(summary.lostAt == bench.context.time)
    }

    @Test("an append table loses rows only in a cut, and retention takes the deletes with their file")
    func cut() throws {
        let bench = try TableBench()
        let rows = try bench.commit()
        var cut = try bench.proposal(deleting: rows, rows: 2)
        #expect(try bench.refusal(of: cut) == .invalid("an append removes rows"))
        cut.ranges[0].end.offset = 8
        cut.ranges[0].isCut = true
        let deletes = try bench.commit(cut)
        try bench.expect([rows, deletes], upTo: 8)
        #expect(bench.summary?.rowCount == 8)
        #expect(bench.summary?.lostAt == nil)
        bench.wait(20)
        let later = try bench.commit()
        try bench.set("apus.table.retention.ms", "10000")
        bench.wait(0)
        try bench.expect([later], upTo: 18)
    }

    /// One int column with a name of one letter, in the encoding of version 1.
    private func shape(_ name: Unicode.Scalar) throws -> RowShape {
        let letter = UInt8(ascii: name)
        return try RowShape(encoded: [1, 2, 0, 2, letter, 12, 2, 0, 0, 0, 0, 0, 0, 0, letter, 0, 0])
    }

    @Test("a column is committed before a leader learns its id, and can then partition the table")
    func columns() throws {
        let bench = try TableBench()
        let (a, b) = try (self.shape("a"), self.shape("b"))
        try bench.set("apus.table.partition.by", "a")
        bench.wait(0)
        // All steps but the record.
        bench.stepsLeft = 3
        for _ in 0..<2 { #expect(try bench.ask(.state(adding: [a], filesOf: [])) == nil) }
        try bench.elect()
        _ = try bench.state(adding: [b])
        #expect(bench.remark != nil)
        try bench.elect()
        let state = try bench.state(adding: [a])
        let names: [String] = state.columns.fields.suffix(2).map { $0.name }
        #expect(names == ["b", "a"])
        #expect(try bench.metadata().schema.fields == state.columns.fields)
        #expect(state.spec.fields.first?.sourceID == state.columns.lastColumnID)
        #expect(bench.remark == nil)
        let recordCount = bench.records.count
        #expect(try bench.state(adding: [a, b]) == state)
        #expect(bench.records.count == recordCount)
    }

    @Test("a table has at most 100 manifests and partitionings, and says when it keeps its partitioning")
    func limits() throws {
        let bench = try TableBench()
        bench.fileBytes = 1 << 20
        for count in 1...99 {
            #expect(bench.remark == nil)
            let proposal = try bench.proposal()
            try bench.set("apus.table.partition.by", "bucket(\(count), _kafka_offset)")
            try bench.commit(proposal)
        }
        #expect(bench.remark?.hasPrefix("the table keeps its partitioning") == true)
        // Only the limit joins a manifest with a smaller one.
        for count in [40, 17, 1] {
            var proposal = try bench.proposal()
            proposal.added = try (0..<count).map { _ in try bench.file(rows: 1) }
            try bench.commit(proposal)
        }
        let metadata = try bench.metadata()
        let snapshot = try #require(metadata.currentSnapshot)
        let manifests = try ManifestFile.list(in: bench.read(snapshot.manifestList))
        #expect(manifests.count == 100)
        try bench.set("apus.table.partition.by", "none")
        bench.wait(0)
        #expect(bench.remark == nil)
    }

    @Test("a table without a topic and a record stays only after a restore", arguments: [false, true])
    func lostTopic(isRestored: Bool) throws {
        let bench = try TableBench()
        let file = try bench.commit()
        try bench.deleteTopic()
        bench.records = []
        if isRestored {
            try bench.apply(
                .config(ConfigResource.defaultBroker.record(key: CloudConfigKey.firstProducerID, value: "1")))
        }
        try bench.elect()
        bench.wait(1000)
        #expect(bench.has(file) == isRestored)
    }

    @Test("a drop that hangs does not block the next topic of that name, and spares its files")
    func sameName() throws {
        let bench = try TableBench()
        let old = try bench.commit()
        try bench.deleteTopic()
        bench.stepsLeft = 0
        bench.wait(0)
        bench.stepsLeft = .max
        bench.topic = TopicID(KafkaUUID(high: 8, low: 8))
        try bench.create("orders", id: bench.topic)
        try bench.set("apus.table", "upsert")
        let new = try bench.commit()
        try bench.elect()
        bench.wait(1000)
        #expect(!bench.has(old))
        try bench.expect([new], upTo: 10)
    }

    @Test("a keyed table reports that its topic has grown", arguments: ["append", "upsert"])
    func growth(mode: String) throws {
        let bench = try TableBench(mode: mode)
        #expect(bench.remark == nil)
        try bench.addPartition(1, to: bench.topic)
        try bench.elect()
        let isReported: Bool = bench.remark?.hasPrefix("the topic has grown from 1 to 2 ") ?? false
        #expect(isReported == (mode == "upsert"))
        try bench.commit()
        #expect(try #require(bench.summary).keysMovedAt == nil)
        var proposal = try bench.proposal()
        proposal.ranges = [TableRange(partition: 1, leaderEpoch: 3, start: nil, end: proposal.ranges[0].end)]
        try bench.commit(proposal)
        let expected: Timestamp? = mode == "upsert" ? bench.context.time : nil
        #expect(try #require(bench.summary).keysMovedAt == expected)
    }

    @Test("a sweep reports a lost data file until it is back, and commits continue")
    func lostFile() throws {
        let bench = try TableBench()
        let lost = try bench.commit()
        bench.objects[lost.description] = nil
        bench.wait(100)
        let next = try bench.commit()
        let cause = try #require(bench.notedCause)
        #expect(cause.hasPrefix("the object store lacks \(lost),"))
        bench.objects[lost.description] = ByteSlice.empty
        bench.wait(100)
        #expect(bench.notedCause == nil)
        try bench.expect([lost, next], upTo: 20)
    }

    @Test("data files without metadata make the table wait, and stay")
    func lostMetadata() throws {
        let bench = try TableBench()
        let file = try bench.commit()
        bench.objects = [file.description: ByteSlice.empty]
        try bench.elect()
        for _ in 0..<3 { bench.wait(100) }
        #expect(throws: TableRefusal.self) { _ = try bench.state() }
        #expect(Array(bench.objects.keys) == [file.description])
    }

    @Test("an orphan is refused before it is deleted, and newer files stay")
    func orphans() throws {
        let bench = try TableBench()
        let first = try bench.commit()
        let orphan = try bench.proposal()
        bench.wait(100)
        #expect(try bench.refusal(of: orphan) == .stale)
        let second = try bench.commit()
        bench.wait(100)
        #expect(!bench.has(orphan.added[0].key))
        try bench.expect([first, second], upTo: 20)
    }

    @Test("the rows of a partition that the metadata has lost are reported")
    func lostPartition() throws {
        let bench = try TableBench()
        let earlier = bench.context.image
        try bench.addPartition(1, to: bench.topic)
        var proposal = try bench.proposal()
        proposal.ranges = [TableRange(partition: 1, leaderEpoch: 3, start: nil, end: proposal.ranges[0].end)]
        try bench.commit(proposal)
        #expect(bench.remark == nil)
        bench.context.image = earlier
        try bench.elect()
        #expect(bench.remark?.hasPrefix("the topic has lost its partitions from 1 on") == true)
    }

    @Test("moved keys stay reported, also by the next coordinator")
    func movedKeys() throws {
        let bench = try TableBench(mode: "upsert")
        let first: Timestamp = bench.context.time
        for _ in 0..<2 {
            var proposal = try bench.proposal()
            proposal.ranges[0].hasMovedKeys = true
            try bench.commit(proposal)
            bench.wait(1)
        }
        try bench.commit()
        #expect(bench.summary?.keysMovedAt == first)
        try bench.elect()
        #expect(bench.remark?.hasPrefix("some keys are not in the partitions") == true)
    }

    @Test("keys of a second form are refused, also by the next coordinator, unless a custom partitioner places them")
    func keyForms() throws {
        let bench = try TableBench(mode: "upsert")
        let forms = [KeyForm(type: 1, shared: 1), KeyForm(type: 2, shared: 2)]
        for count in 1...2 {
            var proposal = try bench.proposal()
            proposal.keyForms = Array(forms.prefix(count))
            try bench.commit(proposal)
        }
        try bench.elect()
        #expect(try bench.state().keyForms == forms)
        var proposal = try bench.proposal()
        proposal.keyForms = [KeyForm(type: 1, shared: 2)]
        #expect(try bench.refusal(of: proposal)?.description.hasPrefix("the keys have another schema") == true)
        proposal.ranges[0].hasMovedKeys = true
        try bench.commit(proposal)
        #expect(try bench.state().keyForms == forms)
    }

    @Test("a doubt does not count as a loss, and stays reported, also by the next coordinator")
    func doubt() throws {
        let bench = try TableBench()
        var proposal = try bench.proposal()
        proposal.ranges[0].doubtedCount = 6
        try bench.commit(proposal)
        let summary = try #require(bench.summary)
        #expect(summary.doubtedAt == bench.context.time)
        #expect(summary.lostAt == nil)
        try bench.commit()
        try bench.elect()
        #expect(bench.remark?.hasPrefix("after a second recovery or restore, Apus cannot tell") == true)
    }

    @Test("an idle or frozen table deletes an orphan, and then commits nothing", arguments: ["append", "off"])
    func idleOrphan(mode: String) throws {
        let bench = try TableBench()
        let file = try bench.commit()
        for _ in 0..<5 { bench.wait(100) }
        let orphan = try bench.file(rows: 1)
        try bench.set("apus.table", mode)
        for _ in 0..<3 { bench.wait(100) }
        #expect(!bench.has(orphan.key))
        let recordCount = bench.records.count
        for _ in 0..<5 { bench.wait(100) }
        #expect(bench.records.count == recordCount)
        try bench.expect([file], upTo: 10)
    }

    @Test("a round or merge that takes five delays commits at its third attempt", arguments: [false, true])
    func slowJob(isMerge: Bool) throws {
        let bench = try TableBench()
        let file = try bench.commit()
        var refusals: [TableRefusal?] = []
        for _ in 0..<3 {
            let proposal = try isMerge ? bench.merging([file], rows: 10) : bench.proposal()
            for _ in 0..<5 { bench.wait(100) }
            refusals.append(try bench.refusal(of: proposal))
        }
        #expect(refusals == [.stale, .stale, nil])
        for _ in 0..<2 { bench.wait(100) }
        #expect(try bench.metadata().snapshots.count == 1)
    }

    @Test("when the tables fill the memory together, only those above their share wait, and they still merge")
    func memory() throws {
        let bench = try TableBench()
        let (large, small) = (bench.topic, TopicID(KafkaUUID(high: 8, low: 8)))
        func add(_ count: Int) throws -> [TableKey] {
            var proposal = try bench.proposal()
            proposal.added = try (0..<count).map { _ in try bench.file(rows: 1) }
            try bench.commit(proposal)
            return proposal.added.map { $0.key }
        }
        // For about 75 files.
        bench.context.memoryBytes = 100_000
        let files = try add(64)
        let merge = try bench.merging(files, rows: 64)
        try bench.create("small", id: small)
        try bench.apply(.config(ConfigResource.topic("small").record(key: "apus.table", value: "append")))
        bench.topic = small
        _ = try add(25)
        try bench.commit()
        bench.topic = large
        #expect(throws: TableRefusal.self) { _ = try bench.state() }
        #expect(try bench.merge() == files)
        try bench.commit(merge)
        try bench.commit()
    }

    @Test("32 files of 35 KB are merged")
    func smallCommits() throws {
        let bench = try TableBench()
        bench.fileBytes = 35_000
        var files = try (0..<31).map { _ in try bench.commit() }
        #expect(try bench.merge() == [])
        files.append(try bench.commit())
        #expect(try bench.merge() == files)
    }

    @Test("merged files stay for a delay after their snapshots, and then the idle table commits nothing")
    func merges() throws {
        let bench = try TableBench()
        var files = try (0..<7).map { _ in try bench.commit() }
        #expect(try bench.merge() == [])
        files.append(try bench.commit())
        #expect(try bench.merge() == files)
        #expect(try bench.merge(for: 2) == [])
        let short = try bench.merging(files, rows: 79)
        #expect(try bench.refusal(of: short) == .invalid("a merge changes the number of rows"))
        bench.wait(50)
        let merged = try bench.commit(bench.merging(files, rows: 80))
        bench.wait(50)
        bench.wait(100)
        #expect(bench.has(files[0]))
        bench.wait(100)
        #expect(!bench.has(files[0]))
        let recordCount = bench.records.count
        bench.wait(1000)
        #expect(bench.records.count == recordCount)
        try bench.expect([merged], upTo: 80)
    }

    @Test("of a merge and a delete that race, the second is refused")
    func mergeAndDelete() throws {
        let bench = try TableBench(mode: "upsert")
        let file = try bench.commit()
        let early = try bench.merging([file], rows: 10)
        let deletes = try bench.commit(bench.proposal(deleting: file, rows: 4))
        #expect(try bench.refusal(of: early) == .stale)
        #expect(try bench.merge(for: 2) == [])
        #expect(try bench.merge() == [file, deletes])
        let late = try bench.proposal(deleting: file, rows: 5)
        let merged = try bench.commit(bench.merging([file, deletes], rows: 6))
        #expect(try bench.refusal(of: late) == .stale)
        try bench.expect([merged], upTo: 20)
    }

    @Test("while commits hang, leaders are told to wait")
    func outage() throws {
        let bench = try TableBench()
        let proposal = try bench.proposal()
        bench.stepsLeft = 0
        _ = try bench.ask(.propose(proposal))
        bench.wait(10)
        #expect(try bench.refusal(of: proposal) == .unavailable(TableCoordinator.storeCause))
    }

    @Test("retention drops whole files, but not while the table is off or in another mode")
    func retention() throws {
        let bench = try TableBench()
        let old = try bench.commit()
        bench.wait(20)
        let new = try bench.commit()
        try bench.set("apus.table.retention.ms", "10000")
        for mode in ["off", "upsert"] {
            try bench.set("apus.table", mode)
            #expect(throws: TableRefusal.self) { _ = try bench.state() }
        }
        try bench.expect([old, new], upTo: 20)
        try bench.set("apus.table", "append")
        bench.wait(0)
        try bench.expect([new], upTo: 20)
    }

    @Test("the files of a topic that vanished unseen stay for the delay, which continues under a new coordinator")
    func drop() throws {
        let bench = try TableBench()
        let file = try bench.commit()
        try bench.deleteTopic()
        try bench.elect()
        bench.wait(0)
        bench.wait(999)
        try bench.elect()
        #expect(bench.has(file))
        bench.wait(1)
        #expect(bench.objects.isEmpty)
        #expect(bench.records.last?.value == nil)
        // The next coordinator finds a put that has arrived after the drop.
        bench.objects[file.description] = ByteSlice.empty
        try bench.elect()
        bench.wait(1000)
        #expect(bench.objects.isEmpty)
    }
}
