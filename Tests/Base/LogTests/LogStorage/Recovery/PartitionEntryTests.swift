import Core
import Glibc
import Log
import System
import TestSupport
import Testing
import Wire

/// The table in the README of `Log` for the entries of a partition directory, on the real file system.
@Suite("An entry of a partition directory that is not what it should be")
struct PartitionEntryTests {
    enum Fault: CaseIterable, Sendable {
        case missing, empty, zeroed, link, brokenLink, directory, pipe, upperCase
    }

    enum Outcome: Sendable {
        /// The log has all records, aborted transactions, timestamps, epochs and producers.
        case whole
        /// The log does not open, and its segments are unchanged.
        case refused
        /// The log opens without some records, and warns.
        case warned
    }

    struct Row: Sendable, CustomTestStringConvertible {
        var name: String
        /// The outcomes that are not `whole`, after a clean shutdown and after a kill.
        var outcomes: [Fault: (clean: Outcome, killed: Outcome)] = [:]

        var testDescription: String { self.name }
    }

    private static let unusable: [Fault: (clean: Outcome, killed: Outcome)] = [
        .missing: (.warned, .warned), .empty: (.warned, .warned), .brokenLink: (.refused, .refused),
        .directory: (.refused, .refused), .pipe: (.refused, .refused), .upperCase: (.refused, .refused),
    ]

    static let rows: [Row] =
        [
            Row(
                name: "00000000000000000004.log",
                outcomes: Self.unusable.merging([.zeroed: (.refused, .warned), .empty: (.refused, .warned)]) { $1 }),
            Row(
                name: "00000000000000000008.log",
                outcomes: Self.unusable.merging([.zeroed: (.refused, .warned), .link: (.refused, .refused)]) { $1 }),
        ]
        + [
            "00000000000000000004.txnindex", "00000000000000000008.txnindex", "transaction-indexes",
            "00000000000000000004.index", "00000000000000000004.timeindex", "00000000000000000008.index",
            "00000000000000000008.timeindex", "00000000000000000008.snapshot", "00000000000000000012.snapshot",
            "leader-epoch-checkpoint", "gaps-recorded", "compacted-gaps", "copied-gaps", "lowered-recovery-point",
            "compacted-ranges",
            "00000000000000000004.log.swap", "00000000000000000008.log.swap", "00000000000000000004.index.swap",
            "00000000000000000004.timeindex.swap", "00000000000000000004.txnindex.swap",
            "00000000000000000004.log.cleaned", "00000000000000000004.log.deleted", "leader-epoch-checkpoint.tmp",
        ].map { Row(name: $0) }

    private let fileSystem = PosixFileSystem()

    /// Three segments, each with an aborted transaction and two records.
    private func filled(in folder: TemporaryFolder) throws -> (LogFixture, [String]) {
        var fixture = try LogFixture(self.fileSystem, folder: "\(folder.path)/t-0")
        fixture.configuration.indexIntervalBytes = 50
        let log = try fixture.open()
        for round: Int64 in 0..<3 {
            if round > 0 { try log.endSegment() }
            let writer = BatchWriter(id: 5, isTransactional: true)
            try log.put(["a": "aborted"], writer)
            try log.end(writer, commit: false)
            for step: Int64 in 1...2 {
                try log.put(["b": "1"], BatchWriter(id: 6, timestamp: fixture.now + (round * 10 + step)))
            }
        }
        let content = try Self.content(of: log)
        try log.close()
        return (fixture, content)
    }

    private static func content(of log: PartitionLog) throws -> [String] {
        let found = try log.lookup(notOlderThan: 1_700_000_000_012).perform()
        return try log.records().map(\.description) + [
            "\(log.logEndOffset) \(log.epochs.entries) \(found?.offset ?? -1)",
            "\(log.producerStates[6]?.lastSequence ?? .none)",
        ]
    }

    private func bytes(_ path: String) throws -> [UInt8]? {
        try self.fileSystem.contents(of: path, maxBytes: 1 << 20)?.array
    }

    /// Returns a file that must survive with its bytes: the target of a link, or a file in a directory.
    private func apply(_ fault: Fault, to name: String, _ fixture: LogFixture, outside: String) throws -> String? {
        let path = "\(fixture.folder)/\(name)"
        let old = try self.bytes(path) ?? Array("not a file of a log, and not garbage".utf8)
        try self.fileSystem.removeIfPresent(path)
        func write(_ bytes: [UInt8], to path: String) throws {
            try self.fileSystem.open(path, .createNew).write(bytes, at: 0)
        }
        switch fault {
        case .missing: break
        case .empty: try write([], to: path)
        case .zeroed: try write(old.map { _ in 0 }, to: path)
        case .brokenLink: #expect(symlink(outside, path) == 0)
        case .pipe: #expect(mkfifo(path, 0o600) == 0)
        case .link:
            try write(old, to: outside)
            #expect(symlink(outside, path) == 0)
            return outside
        case .directory:
            try self.fileSystem.createDirectory(path)
            try write(old, to: outside)
            #expect(link(outside, "\(path)/inside") == 0)
            return outside
        case .upperCase:
            let other = "\(fixture.folder)/\(name.uppercased())"
            try write(old, to: other)
            return other
        }
        return nil
    }

    private func linkCount(_ path: String) -> Int {
        var status = stat()
        return stat(path, &status) == 0 ? Int(status.st_nlink) : 0
    }

    @Test("has the outcome of the table, and nothing is changed through a link", arguments: Self.rows)
    func table(row: Row) throws {
        // By default, each row has every fourth fault, and the next row begins one further.
        let step = scaled(4, thorough: 1)
        let first = (Self.rows.firstIndex { $0.name == row.name } ?? 0) % step
        for (index, fault) in Fault.allCases.enumerated() where index % step == first {
            for isClean in [true, false] {
                let outcomes = row.outcomes[fault] ?? (.whole, .whole)
                try self.check(row.name, fault, isClean: isClean, isClean ? outcomes.clean : outcomes.killed)
            }
        }
    }

    private func check(_ name: String, _ fault: Fault, isClean: Bool, _ outcome: Outcome) throws {
        let comment: Comment = "\(fault), \(isClean ? "clean" : "killed")"
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let (fixture, content) = try self.filled(in: folder)
        let outside = "\(folder.path)/outside"
        let witness = try self.apply(fault, to: name, fixture, outside: outside)
        let before = try witness.map { (try self.bytes($0), self.linkCount($0)) }
        let (names, notices) = (try fixture.fileNames, Notices())
        func open() throws -> PartitionLog {
            try fixture.open(reportingTo: notices, recoveryPoint: isClean ? 12 : 0, isClean: isClean)
        }
        switch outcome {
        case .whole:
            for _ in 0..<2 {
                let log = try open()
                #expect(try Self.content(of: log) == content, comment)
                try log.close()
            }
        case .refused:
            for _ in 0..<2 { #expect(throws: LogError.self, comment) { _ = try open() } }
            #expect(
                try fixture.fileNames.filter { $0.hasSuffix(".log") } == names.filter { $0.hasSuffix(".log") }, comment)
        case .warned:
            _ = try open()
            #expect(notices.warnings.contains { $0.firstOffset != nil }, comment)
        }
        if let witness, let before {
            #expect(try self.bytes(witness) == before.0 && self.linkCount(witness) == before.1, comment)
        }
        if fault == .brokenLink { #expect(try self.fileSystem.attributes(outside) == nil, comment) }
        // The indexes of a segment go with it.
        let reported = Set(notices.all.flatMap(\.names))
        for gone in Set(names).subtracting(try fixture.fileNames) {
            #expect(reported.contains(gone) || reported.contains(gone.prefix(20) + ".log"), "\(gone): \(comment)")
        }
    }

    @Test(
        "is left alone if no log has such a name",
        arguments: [
            "notes.tmp", "backup.deleted", "vim.swap", "a.cleaned", "00000000000000000004.log.bak", "4.log", "7.log",
            "old.checkpoint.part", "00000000000000000004.snapshot.swap",
        ])
    func foreign(name: String) throws {
        let folder = try TemporaryFolder()
        let (fixture, content) = try self.filled(in: folder)
        try self.fileSystem.open("\(fixture.folder)/\(name)", .createNew).write([1, 2, 3], at: 0)
        let notices = Notices()
        #expect(try Self.content(of: fixture.open(reportingTo: notices)) == content)
        #expect(try self.bytes("\(fixture.folder)/\(name)") == [1, 2, 3])
        #expect(notices.all.filter { $0.kind == .ignoresEntries }.map(\.names) == [[name]])
        withExtendedLifetime(folder) {}
    }

    @Test("a segment behind a link is not truncated, by recovery or by a follower")
    func linkedSegment() throws {
        let folder = try TemporaryFolder()
        let (fixture, _) = try self.filled(in: folder)
        let outside = "\(folder.path)/outside"
        _ = try self.apply(.link, to: "00000000000000000004.log", fixture, outside: outside)
        let log = try fixture.open(recoveryPoint: 12, isClean: true)
        #expect(throws: LogError(.corruptFile, "")) { try log.truncate(to: 6) }
        try self.fileSystem.open(outside, .readWrite).write([0xff, 0xff], at: 65)
        let damaged = try self.bytes(outside)
        for _ in 0..<2 { #expect(throws: LogError(.corruptFile, "")) { _ = try fixture.open() } }
        #expect(try self.bytes(outside) == damaged)
        withExtendedLifetime(folder) {}
    }
}
