import API
package import Administration
import Client
import Coordination
import Core
import Metadata
import Wire

/// The dead letters of a share group. It sends only Kafka requests, so it has the rights of its `Admin` and no others.
package struct DeadLetterQueue: Sendable {
    let group: String
    var client: RedriveClient

    /// A partition of the dead-letter topic.
    struct Log: Sendable {
        let partition: TopicPartition
        /// From the log start offset to the last stable offset.
        let bounds: Range<Offset>
        var progress: RedriveProgress
    }

    /// Letters that follow each other in one partition.
    struct Window: Sendable {
        var letters: [ListedLetter] = []
        var copyBytes = 0
        /// All wanted offsets before this one were read.
        var end: Offset = 0
    }

    /// After this time, a call begins no further window and returns a cursor.
    static let callTimeMax = Interval.seconds(3)
    /// A window ends with the letter that brings its copies to this size.
    static let copyBytesMax = 4 << 20

    package init(group: String, admin: Admin) {
        self.group = group
        self.client = RedriveClient(admin: admin, progressID: RedriveGroup.id(for: group))
    }

    var now: Instant { self.client.admin.cluster.now }

    /// A page of `list`, without the jobs.
    func letters(from cursor: LetterCursor?, limit: Int) async throws -> DeadLetterPage {
        var page = DeadLetterPage(topic: try await self.topic())
        guard let topic = page.topic else { return try await self.listKept(from: cursor, limit: limit) }
        let logs = try await self.logs(of: topic)
        let deadline: Instant = self.now + Self.callTimeMax
        for log in logs {
            let range = log.range(from: cursor)
            let wanted = log.progress.settled.gaps(in: range)
            let window = try await self.read(
                wanted, of: log.partition, limit: limit - page.letters.count, loadsCopies: false, until: deadline)
            for var letter in window.letters {
                letter.isInterrupted = log.progress.attempt?.letters.contains(letter.id.offset) ?? false
                letter.cursor = LetterCursor(partition: letter.id.partition, rest: letter.id.offset..<range.upperBound)
                page.letters.append(letter)
            }
            if window.end < wanted.end {
                page.next = LetterCursor(partition: log.partition.partition, rest: window.end..<range.upperBound)
                break
            }
        }
        return page
    }

    /// The name of the dead-letter topic; nil if the group has none.
    func topic() async throws -> String? {
        guard !self.group.isEmpty, self.client.progressID.utf8.count <= Int(Int16.max) else {
            throw APIError.invalid("the id of the group is empty or too long")
        }
        let outcomes = try await self.client.admin.settings(of: [SettingOwner.group(self.group)])
        let configs: [DescribedSetting] = try outcomes.first?.result.get() ?? []
        let name: String = configs.first { $0.name == DeadLetterConfigKey.topic }?.value?.trimmed ?? ""
        return name.isEmpty ? nil : name
    }

    /// All partitions in ascending order; none while the topic does not exist. The first letter may create it.
    func logs(of topic: String) async throws -> [Log] {
        let admin = self.client.admin
        guard let count = try await admin.topics([topic]).first?.partitions.count else { return [] }
        // The progress is read before the ends, so it lies beyond an end only if the log has lost records.
        let stored = try await self.client.storedProgress()
        var earliest: [TopicPartition: StartPosition] = [:]
        for index in 0..<count {
            earliest[TopicPartition(topic: topic, partition: PartitionIndex(Int32(index)))] = .earliest
        }
        let starts = try await admin.listOffsets(earliest)
        let ends = try await admin.listOffsets(earliest.mapValues { _ in StartPosition.latest }, readsCommitted: true)
        var logs: [Log] = []
        for partition in earliest.keys.sorted() {
            let start: Offset = max(0, starts[partition]?.offset ?? 0)
            let end: Offset = max(start, ends[partition]?.offset ?? 0)
            let text: String = stored[partition] ?? RedriveProgress().text
            guard var progress = RedriveProgress(text: text), progress.settled.end <= end else {
                throw APIError.conflict(
                    "group '\(self.client.progressID.excerpt)' no longer tells which letters of \(partition) were sent "
                        + "back, because it was reset or the topic has lost records; "
                        + "delete that group to list all letters again"
                )
            }
            progress.settled.insert(Offset(0)..<start)
            logs.append(Log(partition: partition, bounds: start..<end, progress: progress))
        }
        return logs
    }

    /// Reads the group's letters at the wanted offsets, until the window is full or the deadline has passed.
    func read(
        _ wanted: OffsetRanges, of partition: TopicPartition, limit: Int, loadsCopies: Bool, until deadline: Instant
    )
        async throws -> Window
    {
        let hasRoom: @Sendable (Window) -> Bool = { $0.letters.count < limit && $0.copyBytes < Self.copyBytesMax }
        let take: @Sendable (inout Window, Record, CompressionCodec) -> Bool = { window, record, codec in
            guard var letter = ListedLetter(record, in: partition.partition, group: self.group),
                wanted.contains(record.offset)
            else { return true }
            if loadsCopies, letter.hasCopy { letter.copy = QueueJob(record, codec: codec, isLetter: true) }
            window.copyBytes += letter.copy?.size ?? 0
            window.letters.append(letter)
            return hasRoom(window)
        }
        var window = Window()
        for range in wanted.ranges {
            window.end = max(window.end, range.lowerBound)
            while window.end < range.upperBound {
                guard hasRoom(window), self.now < deadline else { return window }
                let scan = try await self.client.scan(partition, window.end..<wanted.end, into: window, take: take)
                window = scan.state
                switch scan.end {
                case .reached(let offset): window.end = offset
                case .beyondLog: throw APIError.unavailable("\(partition) ends before offset \(window.end); try again")
                case .unreadableBatch:
                    throw APIError(
                        status: 422,
                        "the batch at offset \(window.end) of \(partition) is damaged or expands to over 64 MiB; "
                            + "send back the letters before it by their ids, and delete the records up to its end")
                }
            }
        }
        return window
    }
}

extension DeadLetterQueue.Log {
    /// The offsets that a pass has yet to visit.
    func range(from cursor: LetterCursor?) -> Range<Offset> {
        guard let cursor, self.partition.partition <= cursor.partition else { return self.bounds }
        guard self.partition.partition == cursor.partition else { return Offset(0)..<Offset(0) }
        return cursor.rest.clamped(to: self.bounds)
    }
}

/// A part of the list of dead letters. It may be empty although more letters follow.
package struct DeadLetterPage: Sendable {
    /// Nil if the group has no dead-letter topic. The letters are then its kept jobs.
    package var topic: String?
    package var letters: [ListedLetter] = []
    /// The letters whose job could not be read. A search leaves them out.
    package var unreadCount = 0
    /// Nil at the end of the list.
    package var next: LetterCursor?
}

/// Where a pass over the letters continues. Clients keep it, so it is untrusted; it grants nothing.
///
/// A pass visits each partition once, up to the end that it found there first. A job that dies again gets its new letter
/// beyond that end, so the pass always finishes.
package struct LetterCursor: Hashable, Sendable {
    /// For kept jobs, the place among the group's partitions in ascending order.
    let partition: PartitionIndex
    let rest: Range<Offset>
    /// The jobs that the pass has sent back. `text` omits them, so each HTTP request begins with none.
    var sent: Set<JobOrigin> = []
    /// `text` omits these too. `KeptSearches` has them between HTTP requests.
    var settled = SettledLetters()

    var text: String { "\(self.partition):\(self.rest.lowerBound)-\(self.rest.upperBound)" }

    static let input: Input<LetterCursor> = Input<String>.text(1...64).map { text throws(APIError) in
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2, let start = LetterID(text: String(parts[0])), let end = Int64(parts[1]),
            start.offset.rawValue <= end
        else { throw APIError.invalid("is not a cursor that this route has returned") }
        return LetterCursor(partition: start.partition, rest: start.offset..<Offset(end))
    }
}
