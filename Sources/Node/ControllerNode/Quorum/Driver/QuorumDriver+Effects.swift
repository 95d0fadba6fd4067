import Core
import Log
import Messages
import Metadata
import Raft
import Wire

/// Executes the effects of `RaftNode`.
extension QuorumDriver {
    func carryOut(_ effect: RaftEffect) throws(QuorumError) {
        switch effect {
        case .persist(let election): self.persist(election)
        case .send(let id, let node, let request): self.send(request, id: id, to: node)
        case .respond(let id, let response): self.respond(id, response)
        case .truncate(let offset): self.truncate(to: offset)
        case .appendLeaderChange(let change):
            try self.append(control: MetadataBatchBuilding.records(of: change), voters: change.initialVoters)
        case .appendVoters(let voters, let isUpgrade):
            guard self.raft.isLeader else { return }
            try self.append(control: VoterRecords.records(of: voters, isFirst: isUpgrade), voters: voters)
        case .appendFetchedRecords: try self.appendFetched()
        case .appendSnapshotPiece(let id, let position): try self.appendPiece(of: id, at: position)
        case .installSnapshot(let id): self.install(id)
        case .becameLeader(let epoch): self.port.leaderChanged(to: self.configuration.raft.local.id, epoch: epoch)
        case .leadershipEstablished(let epoch): self.port.leadershipEstablished(epoch)
        case .resigned(let epoch): self.port.leadershipLost(epoch)
        case .becameFollower(let leader, let epoch): self.port.leaderChanged(to: leader, epoch: epoch)
        case .leaderLost(let epoch): self.port.leaderChanged(to: nil, epoch: epoch)
        case .highWatermarkAdvanced(let offset): self.apply(upTo: offset)
        case .setTimer(let instant): self.port.setTimer(at: instant)
        case .report(let anomaly): self.port.report(anomaly)
        }
    }

    // MARK: Quorum state

    private func persist(_ election: ElectionState) {
        let state = QuorumState(
            leaderID: election.leaderID ?? .none, leaderEpoch: election.epoch,
            votedID: election.voted?.id ?? .none,
            votedDirectoryID: self.raft.isDynamic ? election.voted?.directoryID ?? .zero : nil,
            voters: self.raft.isDynamic ? nil : self.raft.voters.voters.map(\.id),
            isCatchingUp: election.isCatchingUp)
        self.withFiles { (files) throws(QuorumError) in
            try files.write(state)
        } then: { driver, _ in
            driver.durableElection = election
        }
    }

    // MARK: Requests and responses

    private func send(_ request: RaftRequest, id: OutboundRequestID, to node: NodeID) {
        guard let endpoint = self.raft.endpoint(of: node) else {
            self.effects += self.raft.requestFailed(id, .unreachable, now: self.port.now)
            return
        }
        self.port.send(self.translator.wire(request), id: id, to: node, at: endpoint)
    }

    private func respond(_ id: InboundRequestID, _ response: RaftResponse) {
        guard let (inquiry, listenerName) = self.inquiries.removeValue(forKey: id) else {
            preconditionFailure("the request was already answered")
        }
        var response = response
        if let leaderID = response.header.leaderID {
            response.header.leaderEndpoint = self.raft.endpoint(of: leaderID, listenerName: listenerName)
        }
        switch (response, inquiry) {
        case (.fetch(_, let fetched), .fetch(let bytesMax)):
            guard case .records(let range) = fetched.content, !range.isEmpty else {
                return self.port.respond(self.translator.wire(response, payload: .null), to: id)
            }
            self.respond(id, response, records: range, bytesMax: bytesMax)
        case (.fetchSnapshot(let header, let piece), .fetchSnapshot(let bytesMax)):
            guard header.error == .noError else {
                return self.port.respond(self.translator.wire(response, payload: .null), to: id)
            }
            self.respond(id, header, piece: piece, bytesMax: bytesMax)
        case (.vote, _), (.beginQuorumEpoch, _), (.endQuorumEpoch, _), (.fetch, _), (.fetchSnapshot, _),
            (.changeVoters, _), (.supportedVersions, _):
            self.port.respond(self.translator.wire(response, to: inquiry), to: id)
        }
    }

    private func respond(_ id: InboundRequestID, _ response: RaftResponse, records: Range<Offset>, bytesMax: Int) {
        self.withFiles { (files) throws(QuorumError) in
            try files.batches(in: records, bytesMax: bytesMax)
        } then: { driver, batches in
            let payload = batches.map { RecordsPayload.bytes($0) } ?? .null
            driver.port.respond(driver.translator.wire(response, payload: payload), to: id)
        }
    }

    private func respond(
        _ id: InboundRequestID, _ header: RaftResponse.Header, piece: RaftResponse.SnapshotPiece, bytesMax: Int
    ) {
        self.withFiles { (files) throws(QuorumError) in
            try files.piece(of: SnapshotID(piece.snapshotID), at: piece.position, bytesMax: bytesMax)
        } then: { driver, found in
            var header = header
            var piece = piece
            var payload = RecordsPayload.null
            if let found, piece.position < found.fileSize {
                piece.size = found.fileSize
                payload = .bytes(found.bytes)
            } else {
                header.error = found == nil ? .snapshotNotFound : .positionOutOfRange
            }
            driver.port.respond(driver.translator.wire(.fetchSnapshot(header, piece), payload: payload), to: id)
        }
    }

    // MARK: The log

    /// Appends control records of this node's own epoch. `voters` is the set in the last of them.
    private func append(control records: [MetadataBatchBuilding.Control], voters: VoterSet?) throws(QuorumError) {
        let batch = try MetadataBatchBuilding.batch(
            control: records, at: self.endOffset, epoch: self.leaderEpoch, timestamp: self.port.wallClock,
            scratch: self.scratch)
        let lastOffset = self.endOffset + Int64(records.count - 1)
        let voterSets = voters.map { [VoterHistory.Entry(offset: lastOffset, voters: $0)] } ?? []
        self.append(
            batches: [UnwrittenBatch(batch, at: self.endOffset, recordCount: records.count)], voterSets: voterSets)
    }

    /// Keeps batches of this node's own epoch for the next job. `RaftNode` learns of all batches in one call, because it
    /// may resign in any call.
    func append(batches: [UnwrittenBatch], voterSets: [VoterHistory.Entry] = []) {
        let runs = batches.map { batch in
            RaftNode.AppendedRun(
                epoch: self.leaderEpoch, baseOffset: batch.offsets.lowerBound, endOffset: batch.offsets.upperBound)
        }
        self.unwritten += batches
        self.ownBatches += runs
        self.effects += self.raft.appended(runs, voterSets: voterSets, now: self.port.now)
    }

    private func appendFetched() throws(QuorumError) {
        let batches = FetchedBatches(self.payload, epochs: self.raft.log.lastEpoch...self.raft.epoch)
        guard batches.range?.lowerBound == self.endOffset else {
            self.effects += self.raft.appendRefused(now: self.port.now)
            return
        }
        let bytes = self.payload[0..<batches.byteCount]
        var voterSets: [VoterHistory.Entry] = []
        // The log rejects all batches if a checksum is wrong.
        for batch in RecordBatchSequence(bytes) where batch.header.isControl && batch.hasValidChecksum {
            voterSets += try VoterRecords.sets(in: batch, scratch: self.scratch)
        }
        let time = self.port.wallClock
        self.withFiles { (files) throws(QuorumError) in
            try files.append(fetched: bytes, now: time)
        } then: { driver, endOffset in
            guard let endOffset else {
                driver.effects += driver.raft.appendRefused(now: driver.port.now)
                return
            }
            precondition(endOffset == batches.range?.upperBound)
            driver.effects += driver.raft.appended(batches.runs, voterSets: voterSets, now: driver.port.now)
        }
    }

    private func truncate(to offset: Offset) {
        self.withFiles { (files) throws(QuorumError) in try files.truncate(to: offset) }
    }

    // MARK: Snapshot download

    private func appendPiece(of id: OffsetAndEpoch, at position: Int64) throws(QuorumError) {
        guard !MetadataLeap.separates(self.endOffset, from: id.offset) else { throw .replacedQuorum }
        let payload = self.payload
        self.withFiles { (files) throws(QuorumError) in
            try files.append(piece: payload, of: SnapshotID(id), at: position)
        }
    }

    private func install(_ id: OffsetAndEpoch) {
        let time = self.port.wallClock
        self.withFiles { (files) throws(QuorumError) in
            try files.installDownload(SnapshotID(id), now: time)
        } then: { (driver, snapshot) throws(QuorumError) in
            guard let snapshot else {
                driver.effects += driver.raft.snapshotRefused(now: driver.port.now)
                return
            }
            try driver.load(snapshot)
            driver.effects += driver.raft.snapshotInstalled(id, voters: snapshot.voters, now: driver.port.now)
        }
    }

    // MARK: Committed records

    func load(_ snapshot: MetadataFiles.Snapshot) throws(QuorumError) {
        try self.port.load(snapshot.records, of: snapshot.id)
        self.appliedOffset = snapshot.id.offset
        self.appliedBytes = 0
    }

    /// Passes all new committed batches below `offset` to the port.
    private func apply(upTo offset: Offset) {
        self.ownBatches.removeAll { $0.endOffset <= offset }
        guard self.appliedOffset < offset else { return }
        let range = self.appliedOffset..<offset
        self.withFiles { (files) throws(QuorumError) in
            try files.decodedBatches(in: range)
        } then: { (driver, batches) throws(QuorumError) in
            for batch in batches { try driver.tell(batch) }
            driver.apply(upTo: offset)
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
