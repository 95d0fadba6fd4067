import Core
package import Log
package import System

extension Logger {
    /// A directory may have any number of entries, and a log line has only so much room.
    private static let namesMax = 20

    /// Returns a function that logs what the opening of a partition's log removes, renames or misses.
    package func recoveryReporter(partition: String) -> @Sendable (RecoveryNotice) -> Void {
        { notice in
            var fields: LogFields = ["partition": .text(partition)]
            func add(_ name: String, _ value: LogValue) {
                fields.fields.append(LogFields.Field(name: name, value: value))
            }
            if let first = notice.firstOffset { add("first_offset", .integer(first.rawValue)) }
            if let last = notice.lastOffset { add("last_offset", .integer(last.rawValue)) }
            if let count = notice.byteCount { add("bytes", .integer(Int64(count))) }
            add("cause", .text(notice.cause))
            if !notice.names.isEmpty { add("files", .text(notice.names.prefix(Self.namesMax).joined(separator: ","))) }
            if notice.names.count > Self.namesMax { add("file_count", .integer(Int64(notice.names.count))) }
            self.log(notice.kind.isWarning ? .warn : .info, notice.kind.rawValue, fields)
        }
    }
}
