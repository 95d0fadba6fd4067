import Core
import Metadata
import Networking
import Replicas
import Replication
import Serving
import Wire

/// The records that are not in memory.
extension FetchReads {
    /// The late reads of the connection.
    struct Late {
        /// The fetch leaves out what it would have to read through their queues.
        var running: [DiskRead] = []
        var replies: [DiskRead.Key: FetchReply] = [:]
        /// Whether the response has such a reply. If the fetch waited for more, its disk might be late every time.
        var isTaken = false
    }

    /// Whether a slow read would hold up records that do not depend on its disk. For a follower, these include the records in
    /// memory, for which producers wait.
    var mayLeaveOut: Bool {
        if self.reader.isFollower { return true }
        guard self.source.disks.diskCount > 1 else { return false }
        var first: ReadQueue?
        for case .here(let replica) in self.replicas {
            let queue = self.queue(of: replica)
            if let first, first !== queue { return true }
            first = queue
        }
        return false
    }

    /// Nil for a follower. There are few followers, so their memory is not counted.
    var memoryShare: SendMemory.Share? {
        self.reader.isFollower ? nil : self.source.disks.unsentMemory.share(of: self.cold.account)
    }

    func isInSync(_ replica: Partition) -> Bool {
        self.source.metadata.current.image.partition(replica.id)?.isr.contains(self.reader.replicaID) ?? false
    }

    func queue(of replica: Partition) -> ReadQueue {
        self.source.disks.queue(of: replica, isInSync: self.reader.isFollower && self.isInSync(replica))
    }

    /// The work for each disk. It is empty if the connection can send all records as they are.
    ///
    /// - Parameter isLast: whether the response follows even if the fetch is not satisfied.
    func planDiskReads(isLast: Bool) -> [DiskRead] {
        let hasPending = self.replies.contains { $0.records.isPending }
        guard hasPending || isLast || self.isSatisfied else { return [] }
        let usesTLS = self.connection.security.usesTLS
        let mayLeaveOut = self.mayLeaveOut
        let triesAll = mayLeaveOut && self.source.disks.diskCount > 1
        var groups: [(queue: ReadQueue, parts: [DiskRead.Part])] = []
        for (index, reply) in self.replies.enumerated() where reply.records.needsDisk {
            guard triesAll || reply.records.isUnfinished || DiskRead.copies(reply.byteCount, usesTLS: usesTLS),
                case .here(let replica) = self.replicas[index]
            else { continue }
            let part = DiskRead.Part(index: index, key: self.key(of: reply, at: index, replica), reply: reply)
            // A late read has done all that it could for these records.
            guard reply.records.isUnfinished || self.late.replies[part.key] == nil else { continue }
            let queue = self.queue(of: replica)
            if let group = groups.firstIndex(where: { $0.queue === queue }) {
                groups[group].parts.append(part)
            } else {
                groups.append((queue, [part]))
            }
        }
        return groups.map {
            DiskRead($0.parts, queue: $0.queue, share: self.memoryShare, usesTLS: usesTLS, loadsPages: mayLeaveOut)
        }
    }

    /// Leaves a read to a later pass or fetch. Returns false if the fetch has to wait for it.
    func leaveOut(_ read: DiskRead) -> Bool {
        self.source.disks.keep(
            read, for: self.connection.id, of: self.reader.isFollower ? nil : self.cold.account, on: self.loop)
    }

    /// Takes over the results of the late reads that have ended.
    mutating func collectLateReads() {
        self.late.running = []
        self.late.isTaken = false
        for read in self.source.disks.lateReads(of: self.connection.id) {
            guard let parts = read.results else {
                self.late.running.append(read)
                continue
            }
            for part in parts { self.late.replies[part.key] = part.reply }
            self.source.disks.forget(read, of: self.connection.id)
        }
    }

    /// Gives a reply that needs its disk the records of a late read, or no records while the disk is busy with a late read.
    mutating func applyLateReads(
        to reply: inout FetchReply, at index: Int, _ replica: Partition, budget: FetchBudget, cold: inout ColdPass
    ) {
        if let earlier = self.late.replies[self.key(of: reply, at: index, replica)],
            earlier.byteCount > 0 || earlier.error != .noError,
            budget.minOneBatch || earlier.byteCount <= budget.bytesMax
        {
            reply.takeRecords(of: earlier)
            self.late.isTaken = true
        } else if let read = self.late.running.first(where: { $0.queue === self.queue(of: replica) }) {
            reply.leaveOutRecords()
            if !cold.signals.contains(where: { $0 === read.ended }) { cold.signals.append(read.ended) }
        }
    }

    private func key(of reply: FetchReply, at index: Int, _ replica: Partition) -> DiskRead.Key {
        let wanted = self.partitions[index].request
        return DiskRead.Key(
            partition: replica.id, leaderEpoch: reply.leader?.epoch, truncations: reply.truncations,
            offset: wanted.fetchOffset, bytesMax: wanted.maxBytes, isolation: self.reader.isolation,
            version: self.reader.version)
    }
}
