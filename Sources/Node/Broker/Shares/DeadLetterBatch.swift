import Coordination
import Core
import Log
import Wire

/// Why dead letters cannot be written now, and the remedy. The text does not name the topic, which its reader may not see.
struct DeadLetterError: Error {
    let message: String

    init(_ message: String) { self.message = message }

    init(unreadable cause: String) {
        self.message =
            "the record cannot be read for its copy (\(cause)); repair its storage, or set "
            + "errors.deadletterqueue.copy.record.enable=false on the group"
    }
}

/// Makes a record batch of as many dead letters as fit, from the first one on.
struct DeadLetterBatch {
    private struct Entry {
        var key: ByteSlice?
        var value: ByteSlice?
        var headers: [RecordHeader]

        /// At least the encoded size.
        var byteCount: Int {
            var count = 32
            count += self.key?.count ?? 0
            count += self.value?.count ?? 0
            for header in self.headers {
                count += DeadLetterBatch.headerBytes + header.key.count
                count += header.value?.count ?? 0
            }
            return count
        }
    }

    /// What the headers of two letters can differ in, apart from the offset.
    private struct Kind: Equatable {
        let deliveryCount: Int16
        let cause: DeadLetter.Cause
        let content: DeadLetterCopy?
    }

    /// Of the records whose letters are in the batch, and of those among them that lack their copy.
    private(set) var offsets: [Offset] = []
    private(set) var omitted: [Offset] = []
    private var rest: ArraySlice<DeadLetter>
    private var entries: [Entry] = []
    private var byteCount = 0
    /// The headers of the last letter, most of which the next one shares.
    private var lastHeaders: [RecordHeader] = []
    private var lastKind: Kind?
    private let group: String
    private let source: TopicPartition
    private let recordBytesMax: Int
    private let scratch = CompressionScratch()

    /// The place of the offset among a letter's headers.
    private static let offsetIndex = 2
    /// The two lengths in a header take at most this much.
    private static let headerBytes = 10
    /// Only a single letter makes a larger batch.
    private static let usualBytesMax = 512 << 10
    /// No further batch of the source is opened beyond it, which limits time and memory.
    private static let decompressedBytesMax = 16 << 20

    /// - Parameter bytesMax: the largest batch that the dead-letter topic takes.
    init(_ letters: [DeadLetter], of group: String, from source: TopicPartition, bytesMax: Int) {
        self.rest = letters[...]
        self.group = group
        self.source = source
        // The topic's compression can enlarge a record a little.
        self.recordBytesMax = bytesMax - bytesMax / 256 - RecordBatchHeader.size
    }

    /// Adds letters without their records.
    ///
    /// - Parameter reason: nil if the group does not copy records.
    mutating func addBare(through last: Offset, _ reason: DeadLetterCopy?) {
        while let letter = self.rest.first, letter.offset <= last {
            let headers = self.headers(of: letter, reason)
            self.add(Entry(headers: headers), lacksCopy: reason != nil)
        }
    }

    /// Adds the letters up to the end of `region`, which was read from the first letter's offset. Blocks on the disk.
    mutating func addCopies(from region: FileRegion) throws(DeadLetterError) {
        var needed: [(lastOffset: Offset, positions: Range<Int>)] = []
        var unplaced = self.rest
        do throws(LogError) {
            try region.forEachBatch { batch in
                if let next = unplaced.first, next.offset <= batch.lastOffset {
                    needed.append((batch.lastOffset, batch.positions))
                    unplaced = unplaced.drop { $0.offset <= batch.lastOffset }
                }
                return !unplaced.isEmpty
            }
        } catch {
            if needed.isEmpty { throw DeadLetterError(unreadable: "\(error)") }
        }
        for batch in needed {
            guard !self.rest.isEmpty, self.scratch.decompressedBytes < Self.decompressedBytesMax else { return }
            let part = region[batch.positions]
            let storage = ByteStorage(toFill: part.count)
            let room = UnsafeMutableRawBufferPointer(start: storage.base, count: part.count)
            guard part.owner.readRegion(into: room, at: part.offset) == part.count else {
                throw DeadLetterError(unreadable: "a read from the leader's disk has failed")
            }
            let stored = ByteSlice(storage: storage, start: 0, count: part.count)
            let isSound = self.addCopies(in: stored, through: batch.lastOffset)
            self.addBare(through: batch.lastOffset, isSound ? .deleted : .unreadable)
        }
    }

    /// Nil if no letter was added.
    func encoded(at time: Timestamp) throws(DeadLetterError) -> ByteSlice? {
        var builder = RecordBatchBuilder(
            RecordBatchBuilder.Options(), capacity: RecordBatchHeader.size + self.byteCount)
        for entry in self.entries {
            builder.append(timestamp: time, key: entry.key, value: entry.value, headers: entry.headers)
        }
        do throws(RecordError) {
            return try builder.finish(scratch: self.scratch)
        } catch {
            throw DeadLetterError(error.message)
        }
    }

    /// Returns false if the stored batch is damaged.
    private mutating func addCopies(in stored: ByteSlice, through last: Offset) -> Bool {
        do throws(RecordError) {
            var scanner = LogEntryScanner(stored)
            guard let entry = try scanner.next() else { return false }
            if case .batch(let batch) = entry, !batch.hasValidChecksum { return false }
            var records = try EntryRecordIterator(entry, scratch: self.scratch)
            while let wanted = self.rest.first?.offset, wanted <= last, let record = try records.next(from: wanted) {
                self.addBare(through: record.offset - 1, .deleted)
                guard let letter = self.rest.first, letter.offset == record.offset else { continue }
                if let whole = self.entry(of: letter, with: record) {
                    self.add(whole, lacksCopy: false)
                } else {
                    self.addBare(through: letter.offset, .tooLarge)
                }
            }
            return true
        } catch {
            return false
        }
    }

    /// Nil if it is too large.
    private mutating func entry(of letter: DeadLetter, with record: Record) -> Entry? {
        guard record.headers.count <= self.recordBytesMax / Self.headerBytes else { return nil }
        // A producer must not be able to forge the origin of a letter.
        let own: [RecordHeader] = record.headers.filter { !$0.name.utf8.starts(with: DeadLetterHeader.prefix.utf8) }
        let entry = Entry(key: record.key, value: record.value, headers: own + self.headers(of: letter, .whole))
        return entry.byteCount <= self.recordBytesMax ? entry : nil
    }

    /// Adds the entry of the next letter, or closes the batch if it is full.
    private mutating func add(_ entry: Entry, lacksCopy: Bool) {
        let byteCount = self.byteCount + entry.byteCount
        guard self.entries.isEmpty || byteCount <= min(self.recordBytesMax, Self.usualBytesMax) else {
            self.rest = []
            return
        }
        let offset = self.rest.removeFirst().offset
        self.byteCount = byteCount
        self.entries.append(entry)
        self.offsets.append(offset)
        if lacksCopy { self.omitted.append(offset) }
    }

    private mutating func headers(of letter: DeadLetter, _ content: DeadLetterCopy?) -> [RecordHeader] {
        let kind = Kind(deliveryCount: letter.deliveryCount, cause: letter.cause, content: content)
        if kind == self.lastKind {
            self.lastHeaders[Self.offsetIndex].value = ByteSlice(Array(String(letter.offset.rawValue).utf8))
        } else {
            self.lastHeaders = self.newHeaders(of: letter, content)
            self.lastKind = kind
        }
        return self.lastHeaders
    }

    private func newHeaders(of letter: DeadLetter, _ content: DeadLetterCopy?) -> [RecordHeader] {
        var texts: [(name: String, value: String)] = [
            (DeadLetterHeader.topic, self.source.topic),
            (DeadLetterHeader.partition, String(self.source.partition.rawValue)),
            (DeadLetterHeader.offset, String(letter.offset.rawValue)),
            (DeadLetterHeader.group, self.group),
            (DeadLetterHeader.deliveryCount, String(letter.deliveryCount)),
            (DeadLetterHeader.message, letter.cause.rawValue),
        ]
        if let content { texts.append((DeadLetterHeader.copy, content.rawValue)) }
        return texts.map { RecordHeader(key: ByteSlice(Array($0.name.utf8)), value: ByteSlice(Array($0.value.utf8))) }
    }
}
