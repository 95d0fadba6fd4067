package import Core
package import Messages
import Metadata
import Replication
package import Schemas
import Wire

/// Turns the responses of the source into appends.
extension LinkCopy {
    /// Takes the response to the request in flight on a line.
    package mutating func receive(_ response: SourceResponse, on line: LineID, _ view: some CopyView) {
        let node = line.node
        guard self.lines[node]?.id == line else { return }
        guard let request = self.lines[node]?.inFlight.take() else { preconditionFailure("no request is in flight") }
        switch (request, response) {
        case (_, .failure):
            self.lose(node, view)
        case (.fetch(let version, let askedAt), .fetch(let fetched)):
            self.fetched(fetched, version: version, askedAt: askedAt, from: node, view)
        case (.starts(let asked), .starts(let starts)):
            for (id, phase) in asked { self.located(id, askedIn: phase, start: starts[id.name], from: node, view) }
            // The report goes out at once, because the source may delete more while the copy waits.
            self.storeGaps(of: asked.map { $0.0.name })
        case (.retentions, .retentions(let retentions)):
            self.appendHeld(retentions: retentions, from: node, view)
        case (.fetch, _), (.starts, _), (.retentions, _):
            preconditionFailure("the response is of another kind than its request")
        }
    }

    /// - Parameter askedAt: a response may be long on its way, so it counts as of this time.
    private mutating func fetched(
        _ response: FetchResponse, version: Int16, askedAt: Timestamp, from node: NodeID, _ view: some CopyView
    ) {
        let now = view.now
        guard self.lines[node]?.responded(response, version: version, now: now) == true else { return }
        let topics = self.lines[node]?.topics ?? [:]
        var byteCount = 0
        for entry in response.responses {
            guard let topic = entry.topic.isEmpty ? topics[entry.topicId] : entry.topic else { continue }
            for answer in entry.partitions {
                byteCount += answer.bytes.count
                let name = TopicPartition(topic: topic, partition: answer.partitionIndex)
                self.answered(answer, for: name, askedAt: askedAt, from: node, view)
            }
        }
        // A throttled response is empty, and says nothing about the partitions.
        guard response.throttleTimeMs <= 0 || !response.responses.isEmpty else { return }
        self.lines[node]?.answeredAt = askedAt
        if self.lines[node]?.freshness == .asked { self.lines[node]?.freshness = .answered }
        if let rate = self.link.throttle, byteCount > 0 {
            self.throttle.until = now + self.throttle.limit.rest(after: byteCount, perSecond: Double(rate), now: now)
        }
        // The logs of brokers with later versions never end in a gap.
        guard byteCount == 0, version <= 16 else { return }
        for name in self.lines[node]?.stalled.sorted() ?? [] {
            if let action = self.partitions[name]?.sourceIsEmpty(view) { self.act(action, for: name, from: node, view) }
        }
    }

    private mutating func answered(
        _ answer: FetchResponse.PartitionData, for name: TopicPartition, askedAt: Timestamp, from node: NodeID,
        _ view: some CopyView
    ) {
        guard self.lines[node]?.session.accepts(name, hasRecords: !answer.bytes.isEmpty) == true else { return }
        // A faulty source may list a partition twice.
        guard self.partitions[name]?.isAppending == false, self.lines[node]?.held[name] == nil else { return }
        // What was known of the partition has held until the previous response.
        self.settle(name, view)
        if let action = self.partitions[name]?.answered(answer, askedAt: askedAt, view) {
            self.act(action, for: name, from: node, view)
        }
    }

    private mutating func act(
        _ action: PartitionCopy.Action, for name: TopicPartition, from node: NodeID, _ view: some CopyView
    ) {
        guard let copy = self.partitions[name]?.copy else { preconditionFailure("the partition is not copied") }
        if copy.isStalled { self.lines[node]?.stalled.insert(name) } else { self.lines[node]?.stalled.remove(name) }
        switch action {
        case .none:
            self.lookup.backoff.reset()
            if copy.phase == .copying, copy.sourceEnd == copy.endOffset { self.partitions[name]?.lookupBackoff.reset() }
        case .append(let batches) where copy.needsRetention(for: batches) && self.lines[node]?.tellsConfigs == true:
            self.lines[node]?.held[name] = batches
        case .append(let batches): self.append(batches, to: name, from: node, view)
        case .reread(let reason): self.unroute(name, problem: MirrorProblem(reason), view)
        case .reroute(let code): self.unroute(name, problem: MirrorProblem(answer: code), view)
        }
        self.resume(name, view)
    }

    /// Places a partition, unless the end of its pause or of its append will do so.
    private mutating func resume(_ name: TopicPartition, _ view: some CopyView) {
        if self.waiting[name] == nil, self.partitions[name]?.isAppending == false { self.place(name, view) }
    }

    private mutating func located(
        _ id: CopyID, askedIn phase: PartitionCopy.Phase, start: Offset?, from node: NodeID, _ view: some CopyView
    ) {
        guard let partition = self.partitions[id.name], partition.id == id, partition.route?.leader == node,
            partition.copy.phase == phase
        else { return }
        guard let start, let log = view.log(of: id) else { return self.unroute(id.name, view) }
        self.partitions[id.name]?.located(start: start, log, time: view.time, effects: &self.effects)
        if self.lines[node]?.locating.remove(id.name) != nil { self.place(id.name, view) }
    }

    // MARK: - Appends

    /// If the source refuses to tell its configs, our configs count, and the rounds report the refusal.
    private mutating func appendHeld(retentions: [String: Int64], from node: NodeID, _ view: some CopyView) {
        for name in self.lines[node]?.held.keys.sorted() ?? [] {
            guard let batches = self.lines[node]?.held.removeValue(forKey: name),
                self.partitions[name]?.copy.phase == .copying
            else { continue }
            self.partitions[name]?.sourceKeepsTombstones(for: retentions[name.topic], time: view.time)
            if self.partitions[name]?.isWanted == true { self.append(batches, to: name, from: node, view) }
            self.resume(name, view)
        }
    }

    /// Batches that lack a schema are dropped, and fetched again after its import.
    private mutating func append(
        _ batches: MirroredBatches, to name: TopicPartition, from node: NodeID, _ view: some CopyView
    ) {
        guard case .open(_, let connection)? = self.lines[node]?.state else {
            preconditionFailure("the batches come from a line without a connection")
        }
        if self.link.copiesSchemas,
            !self.schemas.admits(batches.bytes, to: name, connection: connection, scratch: view.scratch)
        {
            let problem = self.schemas.problems[name]
            self.partitions[name]?.problem = problem
        } else if self.partitions[name]?.needsStage(for: batches, stagesCommits: self.stagesCommits) == true {
            let bytesMax = CommitStage.bytesMax(stagedBytes: self.commits.stagedBytes)
            let before = self.stagedBytes(of: name)
            self.partitions[name]?.addToStage(batches, bytesMax: bytesMax, view, effects: &self.effects)
            self.commits.stagedBytes += self.stagedBytes(of: name) - before
            self.drain(name, view)
        } else {
            self.partitions[name]?.append(batches, effects: &self.effects)
        }
    }

    /// Our log has taken or refused the batches. With `isDiskBehind`, the partition waits for `diskCaughtUp`.
    package mutating func appended(
        _ batches: MirroredBatches, to id: CopyID, error: ErrorCode, isDiskBehind: Bool, _ view: some CopyView
    ) {
        let before = self.stagedBytes(of: id.name)
        self.partitions[id.name]?.appended(batches, error: error, isDiskBehind: isDiskBehind)
        self.commits.stagedBytes += self.stagedBytes(of: id.name) - before
        // Too few replicas leave our log as it was, so the same position is fetched again.
        guard error == .noError || error == .notEnoughReplicas else { return self.unroute(id.name, view) }
        if error == .noError {
            self.lookup.backoff.reset()
            self.copied.bytes += Int64(batches.bytes.count)
            self.copied.records += Int64(batches.recordCount)
        }
        self.resume(id.name, view)
    }

    /// The last records of a partition are written to the disk.
    package mutating func diskCaughtUp(with id: CopyID) {
        if self.partitions[id.name]?.id == id { self.partitions[id.name]?.isDiskBehind = false }
    }

    /// An import has ended, and `ours` is our registry after it. Advances the machine.
    package mutating func schemasCopied(_ outcomes: SchemaOutcomes, ours: Registry, _ view: some CopyView) {
        self.schemas.endImport(outcomes, ours: ours, now: view.now, effects: &self.effects)
        self.storeGaps(of: [])
        self.advance(view)
    }
}

extension FetchResponse.PartitionData {
    /// The records of a decoded response.
    package var bytes: ByteSlice { if case .bytes(let bytes) = self.records { bytes } else { .empty } }
}

extension MirrorProblem {
    /// The source's error for a topic.
    init(answer code: ErrorCode) {
        self.init(
            code.isDenial ? "the source's user lacks Read on the topic" : "the source answers with \(code)",
            isRefusal: code.isDenial)
    }
}

extension ErrorCode {
    /// Whether the source's ACLs have refused a request.
    package var isDenial: Bool {
        [.topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed].contains(self)
    }
}
