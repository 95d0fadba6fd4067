import ApusCore
import ClusterMetadata
import KafkaPrimitives
import KafkaProtocol
import KafkaRecords
import LogStorage
import Raft

/// Executes the effects of `RaftNode`.
extension QuorumDriver {
    func carryOut(_ effect: RaftEffect) throws(QuorumError) {
        switch effect {
        case .persist(let election): try self.persist(election)
        case .send(let id, let node, let request): self.send(request, id: id, to: node)
        case .respond(let id, let response): try self.respond(id, response)
        case .truncate(let offset): try self.truncate(to: offset)
        case .appendLeaderChange(let change):
            try self.append(control: MetadataBatchBuilding.records(of: change), voters: change.initialVoters)
        case .appendVoters(let voters, let isUpgrade):
            guard self.raft.isLeader else { return }
            try self.append(control: VoterRecords.records(of: voters, isFirst: isUpgrade), voters: voters)
        case .appendFetchedRecords: try self.appendFetched()
        case .appendSnapshotPiece(let id, let position): try self.appendPiece(of: id, at: position)
        case .installSnapshot(let id): try self.install(id)
        case .becameLeader(let epoch): self.port.leaderChanged(to: self.configuration.raft.local.id, epoch: epoch)
        case .leadershipEstablished(let epoch): self.port.leadershipEstablished(epoch)
        case .resigned(let epoch): self.port.leadershipLost(epoch)
        case .becameFollower(let leader, let epoch): self.port.leaderChanged(to: leader, epoch: epoch)
        case .leaderLost(let epoch): self.port.leaderChanged(to: nil, epoch: epoch)
        case .highWatermarkAdvanced(let offset): try self.apply(upTo: offset)
        case .setTimer(let instant): self.port.setTimer(at: instant)
        case .report(let anomaly): self.port.report(anomaly)
        }
    }

    /// Executes an operation on the log.
    func stored<Result: ~Copyable>(_ body: () throws(LogError) -> Result) throws(QuorumError) -> Result {
        do throws(LogError) {
            return try body()
        } catch {
            throw .storage(error)
        }
    }

    // MARK: Quorum state

    private func persist(_ election: ElectionState) throws(QuorumError) {
        let state = QuorumState(
            leaderID: election.leaderID ?? .none, leaderEpoch: election.epoch,
            votedID: election.voted?.id ?? .none,
            votedDirectoryID: self.raft.isDynamic ? election.voted?.directoryID ?? .zero : nil,
            voters: self.raft.isDynamic ? nil : self.raft.voters.voters.map(\.id))
        try self.stored { () throws(LogError) in try self.log.write(state) }
    }

    // MARK: Requests and responses

    private func send(_ request: RaftRequest, id: OutboundRequestID, to node: NodeID) {
        guard let endpoint = self.raft.endpoint(of: node) else {
            self.effects += self.raft.requestFailed(id, .unreachable, now: self.port.now)
            return
        }
        self.port.send(self.translator.wire(request), id: id, to: node, at: endpoint)
    }

    private func respond(_ id: InboundRequestID, _ response: RaftResponse) throws(QuorumError) {
        guard let (inquiry, listenerName) = self.inquiries.removeValue(forKey: id) else {
            preconditionFailure("the request was already answered")
        }
        var response = response
        if let leaderID = response.header.leaderID {
            response.header.leaderEndpoint = self.raft.endpoint(of: leaderID, listenerName: listenerName)
        }
        switch (response, inquiry) {
        case (.fetch(_, let fetched), .fetch(let bytesMax)):
            var payload = RecordsPayload.null
            if case .records(let range) = fetched.content { payload = try self.records(range, bytesMax: bytesMax) }
            self.port.respond(self.translator.wire(response, payload: payload), to: id)
        case (.fetchSnapshot(let header, let piece), .fetchSnapshot(let bytesMax)):
            let (response, payload) = try self.answer(header, piece, bytesMax: bytesMax)
            self.port.respond(self.translator.wire(response, payload: payload), to: id)
        case (.vote, _), (.beginQuorumEpoch, _), (.endQuorumEpoch, _), (.fetch, _), (.fetchSnapshot, _),
            (.changeVoters, _), (.supportedVersions, _):
            self.port.respond(self.translator.wire(response, to: inquiry), to: id)
        }
    }

    /// The records are copied to memory, because a truncation may replace them in the file.
    private func records(_ range: Range<Offset>, bytesMax: Int) throws(QuorumError) -> RecordsPayload {
        try self.stored { () throws(LogError) in
            let read = try self.log.log.read(
                from: range.lowerBound, maxBytes: bytesMax, minOneBatch: true, endOffset: range.upperBound)
            return try read.region.map { (region) throws(LogError) in .bytes(try region.contents()) } ?? .null
        }
    }

    private func answer(
        _ header: RaftResponse.Header, _ piece: RaftResponse.SnapshotPiece, bytesMax: Int
    ) throws(QuorumError) -> (RaftResponse, RecordsPayload) {
        guard header.error == .noError else { return (.fetchSnapshot(header, piece), .null) }
        var header = header
        var piece = piece
        let id = SnapshotID(piece.snapshotID)
        guard let size = try self.stored({ () throws(LogError) in try self.log.size(of: id) }) else {
            header.error = .snapshotNotFound
            return (.fetchSnapshot(header, piece), .null)
        }
        guard piece.position < size else {
            header.error = .positionOutOfRange
            return (.fetchSnapshot(header, piece), .null)
        }
        piece.size = size
        let position = piece.position
        let region = try self.stored { () throws(LogError) in
            try self.log.region(of: id, position: position, maxBytes: bytesMax)
        }
        return (.fetchSnapshot(header, piece), region.map { .file($0) } ?? .null)
    }

    // MARK: The log

    /// Appends control records of this node's own epoch. `voters` is the set in the last of them.
    private func append(control records: [MetadataBatchBuilding.Control], voters: VoterSet?) throws(QuorumError) {
        let batch = try MetadataBatchBuilding.batch(
            control: records, at: self.endOffset, epoch: self.leaderEpoch, timestamp: self.port.wallClock,
            scratch: self.scratch)
        let lastOffset = self.endOffset + Int64(records.count - 1)
        try self.append(batch, voterSets: voters.map { [VoterHistory.Entry(offset: lastOffset, voters: $0)] } ?? [])
    }

    /// Appends a batch of this node's own epoch and reports it to `RaftNode`.
    func append(_ batch: ByteSlice, voterSets: [VoterHistory.Entry] = []) throws(QuorumError) {
        let result = try self.stored { () throws(LogError) in
            try self.log.log.appendAsFollower(batch, now: self.port.wallClock)
        }
        precondition(result.logEndOffset > result.previousEndOffset)
        let run = RaftNode.AppendedRun(
            epoch: self.leaderEpoch, baseOffset: result.previousEndOffset, endOffset: result.logEndOffset)
        self.ownBatches.append(run)
        self.effects += self.raft.appended([run], voterSets: voterSets, now: self.port.now)
    }

    private func appendFetched() throws(QuorumError) {
        let batches = FetchedBatches(self.payload, epochs: self.raft.log.lastEpoch...self.raft.epoch)
        guard batches.range?.lowerBound == self.endOffset else {
            self.effects += self.raft.appendRefused(now: self.port.now)
            return
        }
        var voterSets: [VoterHistory.Entry] = []
        // The log rejects all batches if a checksum is wrong.
        for batch in RecordBatchSequence(self.payload[0..<batches.byteCount])
        where batch.header.isControl && batch.hasValidChecksum {
            voterSets += try VoterRecords.sets(in: batch, scratch: self.scratch)
        }
        do throws(LogError) {
            _ = try self.log.log.appendAsFollower(
                self.payload[0..<batches.byteCount], now: self.port.wallClock)
        } catch {
            guard error.code == .corruptBatch || error.code == .offsetsOutOfOrder else { throw .storage(error) }
            self.effects += self.raft.appendRefused(now: self.port.now)
            return
        }
        precondition(self.log.log.logEndOffset == batches.range?.upperBound)
        self.effects += self.raft.appended(batches.runs, voterSets: voterSets, now: self.port.now)
    }

    private func truncate(to offset: Offset) throws(QuorumError) {
        try self.stored { () throws(LogError) in try self.log.truncate(to: offset) }
        precondition(self.log.log.logEndOffset == offset, "the truncation offset is within a batch")
    }

    // MARK: Snapshot download

    private func appendPiece(of id: OffsetAndEpoch, at position: Int64) throws(QuorumError) {
        guard !MetadataLeap.separates(self.endOffset, from: id.offset) else { throw .replacedQuorum }
        let payload = self.payload
        try self.stored { () throws(LogError) in
            if position == 0 { self.download = try self.log.beginSnapshot(SnapshotID(id)) }
            try self.download?.append(payload)
        }
    }

    private func install(_ id: OffsetAndEpoch) throws(QuorumError) {
        guard let download = self.download.take() else { preconditionFailure("no snapshot is being downloaded") }
        let snapshotID = SnapshotID(id)
        do throws(LogError) {
            try download.finish()
        } catch {
            guard error.code == .corruptFile else { throw .storage(error) }
            self.effects += self.raft.snapshotRefused(now: self.port.now)
            return
        }
        self.log.finished(snapshotID)
        try self.stored { () throws(LogError) in try self.log.install(snapshotID, now: self.port.wallClock) }
        let snapshot = MetadataSnapshot(id: snapshotID, log: self.log)
        let voters = try snapshot.voters()
        try self.port.load(snapshot)
        self.appliedOffset = snapshotID.offset
        self.appliedBytes = 0
        self.effects += self.raft.snapshotInstalled(id, voters: voters, now: self.port.now)
    }

    // MARK: Committed records

    /// Passes all new committed batches below `offset` to the port.
    ///
    /// The node cannot continue without reading them. A corrupt batch is read a second time, because the error may have
    /// occurred while reading.
    private func apply(upTo offset: Offset) throws(QuorumError) {
        self.ownBatches.removeAll { $0.endOffset <= offset }
        var damagedAt = Offset.unknown
        while self.appliedOffset < offset {
            let from = self.appliedOffset
            guard case .bytes(let bytes) = try self.records(from..<offset, bytesMax: QuorumTranslator.bytesMax) else {
                preconditionFailure("the committed offset is above the log end offset")
            }
            for batch in RecordBatchSequence(bytes) where batch.header.nextOffset > self.appliedOffset {
                let decoded: MetadataBatch
                do throws(QuorumError) {
                    decoded = try MetadataBatch(batch, scratch: self.scratch)
                } catch {
                    guard damagedAt != self.appliedOffset else { throw error }
                    damagedAt = self.appliedOffset
                    break
                }
                try self.tell(decoded)
            }
            precondition(self.appliedOffset > from || damagedAt == from, "cannot read committed records")
        }
    }

    private func tell(_ batch: MetadataBatch) throws(QuorumError) {
        self.appliedOffset = batch.endOffset
        self.appliedTimestamp = batch.appendTimestamp
        self.appliedBytes += Int64(batch.sizeInBytes)
        try self.port.committed(batch)
    }
}

extension SnapshotID {
    init(_ id: OffsetAndEpoch) {
        self.init(offset: id.offset, epoch: id.epoch)
    }
}

extension OffsetAndEpoch {
    init(_ id: SnapshotID) {
        self.init(offset: id.offset, epoch: id.epoch)
    }
}
