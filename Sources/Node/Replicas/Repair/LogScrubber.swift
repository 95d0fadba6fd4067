import Configuration
import Core
import Log
package import Metadata
import Replication
import Synchronization
package import System
import Wire

/// Finds and repairs the damaged batches of one log directory: the driver of a `ScrubPass` and a `RepairQueue`.
///
/// A repair takes the same batches from another replica and writes them over the damaged ones. The steps are chosen on a
/// loop, and a thread of the disk performs them. The object store is not a source for repairs.
package final class LogScrubber: DiskScrubbing {
    private typealias Pass = ScrubPass<TopicIDPartition>
    /// The replica to ask, and the offset.
    private typealias Source = (peer: NodeID, offset: Offset)

    /// A step occupies the disk for some tens of milliseconds.
    private static let stepBytes = 4 << 20

    private let diskIndex: Int
    private let loop: EventLoop
    private let services: ReplicaServices
    private let fetchers: FetcherPool
    private let image: @Sendable () -> MetadataImage
    private let queue = Mutex(RepairQueue())
    private let isStopped = Atomic(false)

    /// Starts a scrubber for each log directory. They run until `DamageReports.stop`.
    package static func start(
        on loop: EventLoop, services: ReplicaServices, fetchers: FetcherPool,
        image: @escaping @Sendable () -> MetadataImage
    ) {
        let scrubbers = services.storageWork.disks.indices.map {
            LogScrubber(diskIndex: $0, loop: loop, services: services, fetchers: fetchers, image: image)
        }
        services.damage.scrubbers.withLock { $0 = scrubbers }
        guard let interval = services.configuration.log.scrubInterval else { return }
        for scrubber in scrubbers {
            scrubber.after(Pass.idlePause(interval: interval)) { scrubber.beginPass(taking: interval, isFirst: true) }
        }
    }

    private init(
        diskIndex: Int, loop: EventLoop, services: ReplicaServices, fetchers: FetcherPool,
        image: @escaping @Sendable () -> MetadataImage
    ) {
        self.diskIndex = diskIndex
        self.loop = loop
        self.services = services
        self.fetchers = fetchers
        self.image = image
    }

    func stop() { self.isStopped.store(true, ordering: .relaxed) }

    var unrepairedCount: Int { self.queue.withLock { $0.unrepaired.count } }

    /// Calls `work` on the loop, unless the scrubber has stopped. Thread-safe.
    private func after(_ delay: Interval = .zero, _ work: @escaping @Sendable () -> Void) {
        self.loop.execute {
            _ = self.loop.schedule(after: delay) { if !self.isStopped.load(ordering: .relaxed) { work() } }
        }
    }

    /// Checks the next batches of a log on a thread of its disk. `completion` runs on the loop, and gets nil after an I/O error.
    private func check(
        _ id: TopicIDPartition, from offset: Offset, completion: @escaping @Sendable (ScrubTicket.Outcome?) -> Void
    ) {
        guard let partition = self.services.replicas[id] else {
            return self.after { completion(.intact(upTo: Offset(.max), byteCount: 0)) }
        }
        self.services.storageWork.perform(on: partition) {
            do throws(LogError) {
                let outcome = try partition.scrub(from: offset, bytesMax: Self.stepBytes)
                if case .damaged(let damage) = outcome { try damage.evict() }
                self.after { completion(outcome) }
            } catch {
                if !partition.isRetired {
                    self.services.log.warn(
                        "cannot check log", ["partition": LogValue(partition.topicPartition), "error": LogValue(error)])
                }
                self.after { completion(nil) }
            }
        }
    }

    // MARK: - The scrub

    private func beginPass(taking interval: Interval, isFirst: Bool = false) {
        let parts = self.services.replicas.all.filter { $0.diskIndex == self.diskIndex }.map { partition in
            let (offsets, size, count) = partition.withState { ($0.localOffsets, $0.log.size, $0.log.segmentCount) }
            return Pass.Part(
                partition.id, range: offsets.lowerBound.rawValue..<offsets.upperBound.rawValue, byteCount: size,
                fileCount: count)
        }
        let pass = Pass(parts, interval: interval, resumingAt: isFirst ? self.loop.clock.wall : nil)
        guard pass.next == nil else { return self.scrub(pass, taking: interval) }
        self.after(Pass.idlePause(interval: interval)) { self.beginPass(taking: interval) }
    }

    private func scrub(_ pass: Pass, taking interval: Interval) {
        guard let part = pass.next else { return self.beginPass(taking: interval) }
        let offset = Offset(part.range.lowerBound)
        self.check(part.key, from: offset) { outcome in
            var pass = pass
            let pause: Interval
            switch outcome {
            case .intact(let end, let byteCount):
                self.services.damage.scrubbedBytes.increment(by: byteCount)
                pause = pass.advance(to: end.rawValue, byteCount: byteCount)
            case .damaged(let damage):
                self.suspect(offset..<damage.offsets.upperBound, of: part.key)
                pause = pass.advance(to: damage.offsets.upperBound.rawValue, byteCount: 0)
            case nil: pause = pass.advance(to: .max, byteCount: 0)
            }
            self.after(pause) { [pass] in self.scrub(pass, taking: interval) }
        }
    }

    // MARK: - Repairs

    /// Thread-safe.
    func suspect(_ offsets: Range<Offset>, of id: TopicIDPartition) {
        self.queue.withLock { $0.suspect(offsets, of: id, now: self.loop.clock.monotonic) }
        self.after { self.repairNext() }
    }

    private func repairNext() {
        guard let (id, offset) = self.queue.withLock({ $0.next(now: self.loop.clock.monotonic) }) else { return }
        self.check(id, from: offset) { outcome in
            guard let partition = self.services.replicas[id] else { return self.advance(to: Offset(.max)) }
            switch outcome {
            case .intact(let end, _):
                partition.withState { $0.log.noteRepair(at: offset, hasFailed: false) }
                self.advance(to: end)
            case .damaged(let damage):
                let peers = self.peers(of: partition)
                let sources = damage.baseOffsets.flatMap { base in peers.map { (peer: $0, offset: base) } }
                self.repair(damage, in: partition, from: sources[...], resumingAt: offset)
            case nil: self.advance(to: Offset(.max))
            }
        }
    }

    private func advance(to offset: Offset) {
        self.queue.withLock { $0.advanced(to: offset, now: self.loop.clock.monotonic) }
        self.repairNext()
    }

    /// The other replicas, those in sync first.
    private func peers(of partition: Partition) -> [NodeID] {
        guard let state = self.image().partition(partition.id) else { return [] }
        return (state.isr + state.replicas.filter { !state.isr.contains($0) }).filter { $0 != partition.localID }
    }

    /// Tries the sources in turn.
    private func repair(
        _ damage: LogDamage, in partition: Partition, from sources: ArraySlice<Source>, resumingAt offset: Offset
    ) {
        guard let source = sources.first else { return self.giveUp(damage, in: partition, at: offset) }
        let tryNext: @Sendable () -> Void = {
            self.repair(damage, in: partition, from: sources.dropFirst(), resumingAt: offset)
        }
        guard let endpoint = self.fetchers.endpoint(of: source.peer, image: self.image()) else { return tryNext() }
        let take: @Sendable (ByteSlice) -> Void = { copy in
            guard !self.isStopped.load(ordering: .relaxed) else { return }
            self.services.storageWork.perform(on: partition) {
                let isRepaired = self.overwrite(damage, in: partition, with: copy, from: source)
                self.after { if isRepaired { self.advance(to: offset) } else { tryNext() } }
            }
        }
        // Only data loops have connections to other brokers.
        let loop = self.services.dataLoops[self.diskIndex % self.services.dataLoops.count]
        loop.execute {
            CopyRequest(of: partition, from: source.offset, completion: take)
                .send(to: source.peer, at: endpoint, network: self.fetchers.network, on: loop)
        }
    }

    /// Returns whether the damage is gone. Blocks on the disk.
    private func overwrite(_ damage: LogDamage, in partition: Partition, with copy: ByteSlice, from source: Source)
        -> Bool
    {
        var fields = self.fields(of: damage, in: partition)
        fields.fields.append(LogFields.Field(name: "replica", value: LogValue(source.peer)))
        do throws(LogError) {
            guard let replacement = try damage.replacement(in: copy, from: source.offset),
                try partition.repair(damage, with: replacement)
            else { return false }
            self.services.damage.repairs.increment()
            self.services.log.warn("repaired a damaged batch from another replica; check the disk", fields)
            return true
        } catch {
            fields.fields.append(LogFields.Field(name: "error", value: LogValue(error)))
            self.services.log.warn("cannot repair a damaged batch from this replica", fields)
            if partition.hasFailedLog { self.services.storageWork.failures.report(partition) }
            return false
        }
    }

    private func giveUp(_ damage: LogDamage, in partition: Partition, at offset: Offset) {
        partition.withState { $0.log.noteRepair(at: offset, hasFailed: true) }
        let (pause, isFirst) = self.queue.withLock { $0.failed(now: self.loop.clock.monotonic) }
        if isFirst {
            self.services.log.error(
                "a batch is damaged, and no other replica has given a good copy; start the other replicas, or see "
                    + "'Repair a damaged partition' in the manual", self.fields(of: damage, in: partition))
        }
        self.after(pause) { self.repairNext() }
        self.repairNext()
    }

    private func fields(of damage: LogDamage, in partition: Partition) -> LogFields {
        [
            "partition": LogValue(partition.topicPartition), "offset": LogValue(damage.offsets.lowerBound),
            "file": LogValue(damage.path), "position": LogValue(damage.position),
        ]
    }
}
