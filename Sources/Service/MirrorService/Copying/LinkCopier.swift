import Client
import Core
import Log
import Messages
import Metadata
import Mirroring
import Networking
import Replicas
import Replication
import System
import Wire

/// What the copiers of a broker share.
struct CopyServices: Sendable {
    let localID: NodeID
    let runtime: ClientRuntime
    /// Reads our own logs, wherever their records are stored.
    let ownClient: ClusterClient
    let files: SourceFiles
    let mirrors: Mirrors
    let replication: ReplicaServices

    var log: Logger { self.replication.log }
}

/// Drives the `LinkCopy` of one link: it performs the effects, and hands their results back.
final class LinkCopier: ClusterObserver, CopyView, @unchecked Sendable {
    // Unchecked: all state is accessed on the mirror's loop only.

    let scratch = CompressionScratch()
    private let services: CopyServices
    private var machine: LinkCopy
    private var partitions: [TopicPartition: Partition] = [:]
    private var source: (client: ClusterClient, file: SourceFile)?
    /// What was read of the source's registry; nil while a task uses it.
    private var schemas: SchemaCopy?
    private var wakeUp: (timer: TimerID, at: Instant)?

    init(_ link: MirrorLink, services: CopyServices) {
        self.machine = LinkCopy(link)
        self.services = services
    }

    var link: MirrorLink { self.machine.link }
    var copied: (bytes: Int64, records: Int64) { self.machine.copied }
    var isReportDue: Bool { self.machine.isReportDue(now: self.now) }
    private var loop: EventLoop { self.services.runtime.loop }

    // MARK: - The machine's view

    var now: Instant { self.loop.now }
    var time: Timestamp { self.loop.clock.wall }

    func log(of id: CopyID) -> MirroredLog? { self.partitions[id.name]?.mirroredLog(in: id.leaderEpoch) }

    func address(of node: NodeID) -> String? {
        self.source?.client.metadata.brokers[node].map { "\($0.host.excerpt):\($0.port)" }
    }

    // MARK: - Inputs

    func follow(_ link: MirrorLink, stagesCommits: Bool) {
        self.machine.stagesCommits = stagesCommits
        self.input { $0.follow(link, self) }
    }

    func answer(_ request: CommitRequest) -> CommitResponse {
        self.input { $0.receive(request, self) }
        if request.round != nil { self.advance() }
        return self.machine.response(to: request, self)
    }

    func lead(_ partition: Partition, in epoch: LeaderEpoch, mirror: MirrorTopic) {
        let name = partition.topicPartition
        if self.partitions[name] !== partition { self.remove(name) }
        self.partitions[name] = partition
        let log = partition.logConfiguration
        var rules = CopyRules(
            link: self.link, leaderEpoch: epoch, fillsGaps: log.storage == .cloud,
            tombstoneMilliseconds: log.cleanupPolicy.contains(.compact) ? log.deleteRetentionMilliseconds : nil)
        // The log of a copy has no retention of its own, but the topic has the source's config.
        if log.cleanupPolicy.contains(.delete) { rules.retentionMilliseconds = partition.retentionMilliseconds }
        self.input { $0.lead(name, id: partition.id, mirror: mirror, rules: rules, self) }
    }

    func remove(_ name: TopicPartition) {
        self.input { $0.remove(name, self) }
        self.partitions[name] = nil
    }

    func disconnect() { self.input { $0.disconnect(self) } }

    func tick() {
        self.input { $0.tick(self) }
        self.advance()
    }

    func report() -> MirrorReport { self.input { $0.report(self) } }

    func clusterChanged() { self.advance() }

    private func advance() {
        for node in self.machine.leaders {
            let connection = self.source?.client.channel(to: node).map {
                SourceConnection(version: $0.version(of:newest:))
            }
            self.input { $0.observe(connection, to: node, self) }
        }
        self.input { $0.advance(self) }
    }

    /// Gives the machine an input, and performs its effects.
    @discardableResult
    private func input<Value>(_ body: (inout LinkCopy) -> Value) -> Value {
        let value = body(&self.machine)
        for effect in self.machine.takeEffects() { self.perform(effect) }
        return value
    }

    /// The same in a later turn of the loop, from any thread.
    private func post(_ body: @escaping @Sendable (inout LinkCopy) -> Void) {
        self.loop.execute { self.input(body) }
    }

    private func perform(_ effect: CopyEffect) {
        switch effect {
        case .readFile(let name): self.readFile(name)
        case .disconnect: self.source.take()?.client.close()
        case .findLeaders(let topics, let deadline): self.findLeaders(of: topics, deadline: deadline)
        case .send(let request, let line, let timeout): self.send(request, on: line, timeout: timeout)
        case .readTail(let id, let endOffset, let deadline):
            self.readTail(of: id, endOffset: endOffset, deadline: deadline)
        case .append(let batches, let id, let endOffset): self.append(batches, to: id, after: endOffset)
        case .followStart(let start, let id): self.partitions[id.name]?.followSourceStart(start, in: id.leaderEpoch)
        case .copySchemas(let needs, let rereads): self.copySchemas(needs, rereads: rereads)
        case .storeGaps(let changes): self.storeGaps(changes)
        case .confirm(let verdicts): self.confirm(verdicts)
        case .wake(let instant): self.wake(at: instant)
        case .log(let notice): notice.write(to: self.services.log, link: self.link.name)
        }
    }

    private func wake(at instant: Instant) {
        guard instant < self.wakeUp?.at ?? .distantFuture else { return }
        if let timer = self.wakeUp?.timer { self.loop.cancel(timer) }
        let timer = self.loop.schedule(at: instant) { [weak self] in
            self?.wakeUp = nil
            self?.advance()
        }
        self.wakeUp = (timer, instant)
    }

    // MARK: - The source

    private func readFile(_ name: String) {
        self.services.files.read(name, known: self.source?.file) { result in
            self.loop.execute { self.fileRead(name, result) }
        }
    }

    private func fileRead(_ name: String, _ result: Result<SourceFile, MirrorProblem>) {
        switch result {
        case .failure(let cause):
            let problem = MirrorProblem("broker \(self.services.localID): \(cause)", isRefusal: cause.isRefusal)
            self.input { $0.fileFailed(name, problem) }
        case .success(let file):
            let isNew = file.values != self.source?.file.values
            guard self.input({ $0.fileRead(name, isNew: isNew, self) }) else { return }
            let client = ClusterClient(file.configuration, runtime: self.services.runtime)
            client.observe(self)
            self.source = (client, file)
            self.advance()
        }
    }

    private func findLeaders(of topics: [String], deadline: Instant) {
        guard let client = self.source?.client else { preconditionFailure("a lookup needs a client") }
        client.ask(MetadataRequest(describing: topics), of: .anyBroker, deadline: deadline) {
            [weak self, weak client] result in
            guard let self, let client, client === self.source?.client else { return }
            switch result {
            case .success(let response):
                var metadata = ClientMetadata()
                metadata.apply(response)
                let isSource = self.input { $0.leadersFound(in: metadata.clusterID, self, route: metadata.route(of:)) }
                if isSource { client.learn(Array(metadata.brokers.values)) }
            case .failure(let error):
                self.input { $0.lookupFailed(MirrorProblem(source: error), now: self.now) }
            }
            self.advance()
        }
    }

    private func send(_ request: SourceRequest, on line: LineID, timeout: Interval) {
        switch request {
        case .fetch(let fetch, let version):
            self.ask(fetch, newest: version, on: line, timeout: timeout) { .fetch($0) }
        case .starts(let epochs):
            let partitions = epochs.sorted { $0.key < $1.key }.map { (name: $0.key, leaderEpoch: $0.value) }
            self.ask(ListOffsetsRequest(.start, of: partitions), on: line, timeout: timeout) { .starts($0.offsets) }
        case .retentions(let topics):
            self.ask(DescribeConfigsRequest(tombstonesOf: topics), on: line, timeout: timeout) {
                .retentions($0.tombstoneMilliseconds)
            }
        }
    }

    private func ask<Message: KafkaRequest>(
        _ message: Message, newest: Int16 = Message.validVersions.upperBound, on line: LineID, timeout: Interval,
        read: @escaping (Message.Response) -> SourceResponse
    ) {
        guard let channel = self.source?.client.channel(to: line.node) else { return self.receive(.failure, on: line) }
        channel.send(message, newest: newest, timeout: timeout) { [weak self] result in
            guard let self else { return }
            guard case .success(let response) = result else { return self.receive(.failure, on: line) }
            self.receive(read(response), on: line)
        }
    }

    private func receive(_ response: SourceResponse, on line: LineID) {
        self.input { $0.receive(response, on: line, self) }
        self.advance()
    }

    // MARK: - Our logs

    /// Reads like a consumer, because the last batch may be in the object store.
    private func readTail(of id: CopyID, endOffset: Offset, deadline: Instant) {
        var request = FetchRequest(id.name, id: id.partition.topicID, from: endOffset - 1, bytesMax: 1)
        request.maxWaitMs = Int32(LinkCopy.waitMax.milliseconds)
        request.minBytes = 1
        self.services.ownClient.ask(request, of: .broker(self.services.localID), deadline: deadline) {
            [weak self] result in
            guard let self else { return }
            let tail = Result<ByteSlice, any Error> {
                guard let data = try result.get().responses.first?.partitions.first else { return .empty }
                guard data.errorCode == .noError else { throw MirrorProblem("\(data.errorCode)") }
                return data.bytes
            }
            // A request can fail at once, and no input may come between the appends of a response.
            self.post { $0.tailRead(tail, of: id, endOffset: endOffset, self) }
        }
    }

    /// The batches survive kill -9 and a power loss as a producer's do. A new copy fetches whatever was lost again.
    private func append(_ batches: MirroredBatches, to id: CopyID, after endOffset: Offset) {
        guard let partition = self.partitions[id.name] else { preconditionFailure("the partition is not copied") }
        let reply = partition.append(
            mirrored: batches.bytes, after: endOffset, in: id.leaderEpoch, now: self.now, time: self.time)
        self.services.replication.storageWork.follow(reply, of: partition)
        let isDiskBehind = self.services.replication.storageWork.isDiskBehind(reply.writes.cachedByteCount)
        let mustWait = isDiskBehind || reply.writes.isWriterBehind
        self.input { $0.appended(batches, to: id, error: reply.error, isDiskBehind: mustWait, self) }
        guard reply.error == .noError else { return }
        partition.traffic.produced(bytes: batches.bytes.count, records: batches.recordCount)
        guard mustWait else { return }
        let resume: @Sendable () -> Void = { self.post { $0.diskCaughtUp(with: id) } }
        partition.afterWrite { _ in
            if isDiskBehind { partition.afterWriteOut(resume) } else { resume() }
        }
    }

    // MARK: - Work outside of the loop

    private func copySchemas(_ needs: [SchemaWatch.Need], rereads: Bool) {
        if rereads { self.schemas = nil }
        let before = self.schemas.take() ?? SchemaCopy()
        let link = self.link
        Task {
            var schemas = before
            let outcomes = await self.services.mirrors.importSchemas(needs, of: link, &schemas)
            let ours = await self.services.mirrors.registry()
            self.post { [schemas] machine in
                self.schemas = schemas
                machine.schemasCopied(outcomes, ours: ours, self)
            }
        }
    }

    private func storeGaps(_ changes: [MirrorChange]) {
        Task {
            defer { self.post { $0.gapsSent() } }
            for change in changes { _ = try await self.services.mirrors.send(change) }
        }
    }

    private func confirm(_ verdicts: [CopyVerdict]) {
        let link = self.link
        Task {
            let refuted = await self.services.mirrors.confirm(verdicts, of: link)
            self.post { $0.verdictsChecked(refuted, self) }
        }
    }
}

extension ClientMetadata {
    func route(of name: TopicPartition) -> SourceRoute {
        let state = self.partition(name.topic, name.partition)
        return SourceRoute(
            topicID: self.topics[name.topic]?.id ?? .zero, leader: state?.leader ?? NodeID.none,
            leaderEpoch: state?.leaderEpoch ?? .unknown, error: self.failures[name.topic])
    }
}
