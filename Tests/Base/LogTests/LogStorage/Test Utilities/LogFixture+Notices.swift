import Core
import Log
import Synchronization

/// Collects what the opening of a log reports.
final class Notices: Sendable {
    private let list = Mutex<[RecoveryNotice]>([])

    var all: [RecoveryNotice] { self.list.withLock { $0 } }
    var warnings: [RecoveryNotice] { self.all.filter(\.kind.isWarning) }

    func add(_ notice: RecoveryNotice) { self.list.withLock { $0.append(notice) } }
}

extension LogFixture {
    func open(
        reportingTo notices: Notices, recoveryPoint: Offset = 0, logStartOffset: Offset = 0, isClean: Bool = false
    ) throws -> PartitionLog {
        try PartitionLog.open(
            PartitionLog.Origin(
                folder: self.folder, configuration: self.configuration, recoveryPoint: recoveryPoint,
                logStartOffset: logStartOffset, isClean: isClean, report: { notices.add($0) }),
            cache: self.cache, now: self.now)
    }

    /// The path of a segment's file.
    func path(_ base: Offset, _ kind: SegmentFileName.Kind = .log) -> String {
        "\(self.folder)/\(SegmentFileName.name(base, kind))"
    }
}
