package import Core

/// The usage that one reader may see, added up from the latest entries of all ledgers.
package struct UsageSheet: Sendable {
    package let columns: Set<Column>
    private var sums: [Row.Subject: Usage] = [:]
    private var hours: [Timestamp: LedgerEntry.Coverage] = [:]

    /// What the rows are split by. `hour` takes precedence over `day`.
    package enum Column: String, Sendable, CaseIterable {
        case hour, day, account, topic
    }

    package struct Row: Equatable, Sendable {
        package var subject: Subject
        package var usage: Usage

        /// A field is nil if the rows are not split by it.
        package struct Subject: Hashable, Sendable {
            /// The start of the hour, or of the day in UTC.
            package var start: Timestamp?
            /// `User:NAME`, or `clusterAccount`.
            package var account: ExactText?
            /// A name, or `otherTopics`.
            package var topic: String?

            package init(start: Timestamp?, account: String?, topic: String?) {
                (self.start, self.account, self.topic) = (start, account.map(ExactText.init), topic)
            }
        }

        package init(_ subject: Subject, _ usage: Usage) { (self.subject, self.usage) = (subject, usage) }
    }

    /// An hour of the whole cluster.
    package struct Hour: Equatable, Sendable {
        package var start: Timestamp
        /// False while it runs, and if a broker crashed in it or could not write its counts.
        package var isComplete: Bool
        /// The bytes above the reservation, minute by minute.
        package var elasticBytesIn: Int64
        package var elasticBytesOut: Int64

        package init(start: Timestamp, isComplete: Bool, elasticBytesIn: Int64, elasticBytesOut: Int64) {
            (self.start, self.isComplete) = (start, isComplete)
            (self.elasticBytesIn, self.elasticBytesOut) = (elasticBytesIn, elasticBytesOut)
        }
    }

    /// Has replication and storage.
    package static let clusterAccount = "(cluster)"
    /// The topics beyond the limit of keys, and those that the reader may not describe.
    package static let otherTopics = "(other)"

    package init(columns: Set<Column>) { self.columns = columns }

    package var rowCount: Int { self.sums.count }

    /// - Parameters:
    ///   - includes: whether the usage of a user, or with nil that of the cluster, in a topic is wanted.
    ///   - mayName: whether the reader may see the name of a topic.
    package mutating func add(
        _ entry: LedgerEntry, includes: (_ user: String?, _ topic: String?) -> Bool, mayName: (String) -> Bool
    ) {
        switch entry.content {
        case .usage(let user, let topic, let usage):
            let named = topic.flatMap { mayName($0) ? $0 : nil }
            guard includes(user, named) else { return }
            let day = Timestamp(entry.hour.rawValue - entry.hour.rawValue % (24 * LedgerEntry.hourLength))
            let subject = Row.Subject(
                start: self.columns.contains(.hour) ? entry.hour : self.columns.contains(.day) ? day : nil,
                account: self.columns.contains(.account) ? user.map { "User:\($0)" } ?? Self.clusterAccount : nil,
                topic: self.columns.contains(.topic) ? named ?? Self.otherTopics : nil)
            self.sums[subject, default: Usage()] += usage
        case .coverage(let coverage):
            var sum = self.hours[entry.hour] ?? .init(isComplete: true, minutes: Array(repeating: .init(), count: 60))
            sum.isComplete = sum.isComplete && coverage.isComplete
            for (index, minute) in coverage.minutes.enumerated() {
                let known = sum.minutes[index]
                sum.minutes[index] = LedgerEntry.Minute(
                    bytesIn: known.bytesIn.addingClamped(minute.bytesIn),
                    bytesOut: known.bytesOut.addingClamped(minute.bytesOut),
                    reservedIn: max(known.reservedIn, minute.reservedIn),
                    reservedOut: max(known.reservedOut, minute.reservedOut))
            }
            self.hours[entry.hour] = sum
        }
    }

    /// By time, account and topic.
    package var rows: [Row] {
        func key(_ row: Row) -> (Timestamp, ExactText, String) {
            (row.subject.start ?? 0, row.subject.account ?? ExactText(""), row.subject.topic ?? "")
        }
        return self.sums.map(Row.init).sorted { key($0) < key($1) }
    }

    package var total: Usage { self.sums.values.reduce(into: Usage()) { $0 += $1 } }

    /// The hours in which any broker has counted, ascending.
    package var clusterHours: [Hour] {
        func excess(_ bytes: Int64, over reserved: Int64) -> Int64 { reserved > 0 ? max(bytes - reserved, 0) : 0 }
        return self.hours.sorted { $0.key < $1.key }.map { start, sum in
            Hour(
                start: start, isComplete: sum.isComplete,
                elasticBytesIn: sum.minutes.reduce(0) { $0.addingClamped(excess($1.bytesIn, over: $1.reservedIn)) },
                elasticBytesOut: sum.minutes.reduce(0) { $0.addingClamped(excess($1.bytesOut, over: $1.reservedOut)) })
        }
    }
}
