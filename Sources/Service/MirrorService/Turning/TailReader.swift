package import Administration
import Client
package import Core
import Messages
import Metadata
package import Mirroring
import Wire

/// Makes the fetches of `Divergence` and `TailCommits` for one topic.
struct TailReader: Sendable {
    let turn: Turn
    let link: MirrorLink
    let clients: LinkClients
    let topic: ComparedTopic

    private static let ownBytesMax = 4 << 20

    func divergence(of log: ComparedTopic.Log, hint: Offset) async -> Result<Offset, TurnHalt> {
        var search = Divergence(ours: log.ours, source: log.source, hint: hint, link: self.link)
        let scratch = CompressionScratch()
        var leaders: [Divergence.Side: NodeID] = [:]
        do {
            while true {
                switch search.next() {
                case .found(let offset): return .success(offset)
                case .fetchHashes(let offset, let bytesMax):
                    let name = TopicPartition(topic: self.topic.name, partition: log.partition)
                    let hashes = await self.clients.hashes(
                        of: name, from: offset, bytesMax: bytesMax, link: self.link.name)
                    search.receive(hashes)
                case .fetch(let side, let offset, let bytesMax):
                    let data = try await self.fetch(
                        log, of: side, from: offset, bytesMax: bytesMax, leader: &leaders[side])
                    try search.receive(data.bytes, from: side, scratch: scratch, hash: BatchHashes.sha256)
                }
            }
        } catch {
            return .failure(TurnHalt(error: error, topic: self.topic.name))
        }
    }

    /// The first offsets of the transactions below the divergence that our tail may commit, and that the other side has not
    /// committed. The producers have ids that `MirrorLink.isSameProducer` maps to ours.
    func revokedTransactions(in log: ComparedTopic.Log) async throws -> [ProducerID: Offset] {
        guard log.divergence > log.ours.lowerBound, try await self.commits(in: log, from: log.divergence).hasCommit
        else {
            return [:]
        }
        guard self.topic.sourceListsAborts(in: log) else {
            let own = try await self.commits(in: log, from: log.ours.lowerBound).firstOffsets
            return Dictionary(own.map { (self.link.producerID(of: $0.key), $0.value) }) { min($0, $1) }
        }
        var leader: NodeID?
        let data = try await self.fetch(
            log, of: .source, from: log.divergence, bytesMax: 1, isCommitted: true, leader: &leader)
        guard !data.bytes.isEmpty || data.lastStableOffset == data.highWatermark else {
            throw TurnHalt.delay(
                "a transaction from offset \(data.lastStableOffset) of partition \(log.partition) is open on the other side",
                topic: self.topic.name)
        }
        let aborted = (data.abortedTransactions ?? []).filter { $0.firstOffset < log.divergence }
        return Dictionary(aborted.map { ($0.producerId, $0.firstOffset) }) { min($0, $1) }
    }

    private func commits(in log: ComparedTopic.Log, from start: Offset) async throws -> TailCommits {
        var commits = TailCommits(from: start, tail: log.divergence..<log.ours.upperBound)
        let scratch = CompressionScratch()
        var leader: NodeID?
        while commits.position < log.ours.upperBound {
            let data = try await self.fetch(
                log, of: .ours, from: commits.position, bytesMax: Self.ownBytesMax, leader: &leader)
            try commits.receive(data.bytes, scratch: scratch)
        }
        return commits
    }

    /// The result has no records only if the log has none to read from `offset` on.
    private func fetch(
        _ log: ComparedTopic.Log, of side: Divergence.Side, from offset: Offset, bytesMax: Int,
        isCommitted: Bool = false,
        leader: inout NodeID?
    ) async throws -> FetchResponse.PartitionData {
        let admin = side == .ours ? self.clients.ours : self.clients.source
        let end = side == .ours ? log.ours.upperBound : log.source.upperBound
        let name = TopicPartition(topic: self.topic.name, partition: log.partition)
        var request = FetchRequest(name, from: offset, bytesMax: bytesMax)
        request.isolationLevel = isCommitted ? 1 : 0
        request.maxWaitMs = offset < end ? 500 : 0
        request.minBytes = 1
        var patience = ComparisonPatience(isCompacted: self.topic.isCompacted, now: admin.cluster.now)
        var code = ErrorCode.leaderNotAvailable
        while self.turn.isWanted {
            if leader == nil { leader = try await admin.leaders(of: [name])[name] }
            guard let node = leader, node >= 0 else { break }
            let askedAt = admin.cluster.now
            let response = try await admin.cluster.request(
                request, newest: FetchRequest.newestByName, to: .broker(node), timeout: ComparisonPatience.silenceMax)
            let data = response.responses.first?.partitions.first
            if let data {
                // A new leader may not have advanced its high watermark yet.
                code = data.errorCode == .noError && data.highWatermark < end ? .offsetNotAvailable : data.errorCode
                guard code == .noError else { break }
                if !data.bytes.isEmpty || isCommitted && data.lastStableOffset <= offset { return data }
            }
            code = .requestTimedOut
            let pause = Interval.milliseconds(Int64(max(response.throttleTimeMs, 0)))
            let step = try patience.receivedNothing(
                data?.errorCode, pause: pause, askedAt: askedAt, now: admin.cluster.now)
            if step == .finish, let data { return data }
            guard step == .fetchAgain || step == .findLeader else { break }
            try await admin.cluster.pause(for: max(pause, .milliseconds(100)))
        }
        let reason = "offset \(offset) cannot be read \(side == .ours ? "here" : "on the other side"): \(code)"
        throw TurnHalt([Difference(name.topic, name.partition, reason)], isRefusal: code.isDenial)
    }
}

extension BatchHashes {
    /// The hashes of a fetch, as the other site receives them.
    package static func text(of bytes: ByteSlice, from offset: Offset) throws -> String {
        try BatchHashes(of: bytes, from: offset, scratch: CompressionScratch(), hash: Self.sha256).hexadecimal
    }

    fileprivate static func sha256(_ parts: [ByteSlice]) -> String {
        guard let digest = Digest.sha256(parts) else { preconditionFailure("OpenSSL has no SHA-256") }
        return digest.base64
    }
}

extension Admin {
    /// The batches of one fetch; empty if the partition has no leader, or its leader reports an error.
    package func fetchOnce(_ name: TopicPartition, from offset: Offset, bytesMax: Int) async throws -> ByteSlice {
        guard let leader = try await self.leaders(of: [name])[name], leader >= 0 else { return ByteSlice.empty }
        var request = FetchRequest(name, from: offset, bytesMax: bytesMax)
        request.maxWaitMs = 500
        request.minBytes = 1
        let response = try await self.cluster.request(
            request, newest: FetchRequest.newestByName, to: .broker(leader), timeout: self.timeout)
        return response.responses.first?.partitions.first?.bytes ?? ByteSlice.empty
    }
}
