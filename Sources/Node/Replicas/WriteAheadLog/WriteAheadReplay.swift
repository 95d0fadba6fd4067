import Configuration
import Core
import Log
import Replication
import System
import Wire

/// Reads a write-ahead log once, and appends to the logs of several partitions what follows their manifests.
///
/// Objects are fetched in parallel and appended in the order of their numbers. One that has vanished since the listing is
/// skipped: only a confirmed manifest or carry frees a chunk, and those were stored before this broker's notice.
final class WriteAheadReplay: @unchecked Sendable {
    // Unchecked: only the loop of the tier accesses the variables.

    enum Outcome {
        case read(WriteAheadTail)
        case failed(problem: String)
    }

    private let reader: WriteAheadReader
    /// Called once for each partition.
    private let completion: @Sendable (Takeover, Outcome) -> Void
    private var members: [TopicIDPartition: (takeover: Takeover, tail: WriteAheadTail)] = [:]
    private var objects: [ObjectEntry] = []
    /// The objects below these indexes were requested, and appended.
    private var requestedEnd = 0
    private var appendedEnd = 0
    private var fetched: [Int: Result<[WriteAheadChunk]?, DamagedObject>] = [:]
    private var isAppending = false

    /// The most objects that are requested and not yet appended. A single one may exceed their share of the memory.
    private static let windowCountMax = 64

    init(
        _ takeovers: [(takeover: Takeover, manifest: Manifest)], reader: WriteAheadReader,
        completion: @escaping @Sendable (Takeover, Outcome) -> Void
    ) {
        self.reader = reader
        self.completion = completion
        for (takeover, manifest) in takeovers {
            self.members[manifest.partition] = (takeover, WriteAheadTail(after: manifest))
        }
    }

    func start(writeAheadLog: KafkaUUID) {
        self.reader.tier.objects.list(
            prefix: ObjectKeys.writeAheadLog(writeAheadLog), lane: self.reader.lane, for: self.reader.scope
        ) { entries in
            self.objects = entries.filter(\.isWriteAhead)
            self.advance()
        }
    }

    private func advance() {
        guard !self.isAppending else { return self.request() }
        self.members = self.members.filter { !$0.value.takeover.isCancelled }
        guard self.appendedEnd < self.objects.count, !self.members.isEmpty else { return self.conclude() }
        self.request()
        var batches: [(takeover: Takeover, bytes: ByteSlice)] = []
        var end = self.appendedEnd
        while let result = self.fetched.removeValue(forKey: end) {
            do throws(DamagedObject) {
                for chunk in try result.get() ?? [] {
                    guard let bytes = try self.members[chunk.partition]?.tail.take(chunk, key: self.objects[end].key),
                        let takeover = self.members[chunk.partition]?.takeover
                    else { continue }
                    batches.append((takeover, bytes))
                }
            } catch {
                // It may have acknowledged records of any of them.
                return self.fail(
                    self.members.keys,
                    problem: "\(error). Restore it, or delete it to give up its records")
            }
            end += 1
        }
        if end > self.appendedEnd { self.append(batches, upTo: end) }
    }

    private func request() {
        let bytesMax = self.reader.tier.services.configuration.memory[.writeAheadReplay]
        var byteCount = self.objects[self.appendedEnd..<self.requestedEnd].reduce(0) { $0 + $1.size }
        while self.requestedEnd < self.objects.count, self.requestedEnd - self.appendedEnd < Self.windowCountMax,
            byteCount < bytesMax
        {
            let index = self.requestedEnd
            self.requestedEnd += 1
            byteCount += min(self.objects[index].size, bytesMax)
            self.reader.chunks(of: self.objects[index]) { entry in
                self.members[entry.partition]?.tail.needs(entry) ?? false
            } completion: { result in
                precondition(index >= self.appendedEnd && self.fetched[index] == nil, "an object is read once")
                self.fetched[index] = result
                self.advance()
            }
        }
    }

    private func append(_ batches: [(takeover: Takeover, bytes: ByteSlice)], upTo end: Int) {
        precondition(!self.isAppending, "objects are appended in the order of their numbers")
        precondition(self.appendedEnd < end && end <= self.requestedEnd, "each requested object is appended once")
        self.isAppending = true
        let time = self.reader.tier.loop.clock.wall
        self.reader.tier.offLoop(for: self.reader.scope) {
            var failures: [TopicIDPartition: String] = [:]
            for (takeover, bytes) in batches where failures[takeover.term.partition] == nil {
                do throws(LogError) {
                    try takeover.partition.requireRoomForCopies()
                    _ = try takeover.partition.append(recovered: bytes, heldIn: takeover.term.epoch, time: time)
                } catch {
                    failures[takeover.term.partition] =
                        "cannot append the records of the write-ahead log: \(error.message)"
                }
            }
            return failures
        } then: { failures in
            (self.isAppending, self.appendedEnd) = (false, end)
            for (id, problem) in failures.sorted(by: { $0.key < $1.key }) { self.fail([id], problem: problem) }
            self.advance()
        }
    }

    private func conclude() {
        let members = self.members.sorted { $0.key < $1.key }
        self.members = [:]
        for (_, member) in members { self.completion(member.takeover, .read(member.tail)) }
    }

    private func fail(_ ids: some Sequence<TopicIDPartition>, problem: String) {
        for id in ids.sorted() {
            if let member = self.members.removeValue(forKey: id) {
                self.completion(member.takeover, .failed(problem: problem))
            }
        }
    }
}
