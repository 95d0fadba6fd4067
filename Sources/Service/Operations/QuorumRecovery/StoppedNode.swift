package import Configuration
import ControllerNode
package import Core
import Log
import Messages
import Metadata
import Raft
package import System
import Wire

/// The directories of a node, which stay locked while this value exists, so that the node cannot start.
package struct StoppedNode {
    /// What `apply` has done.
    package struct Outcome: Equatable, Sendable {
        /// False if the node had the plan before.
        package var isChanged: Bool
        /// The path of the old metadata log.
        package var copy: String
        /// The new paths of the partition directories that this call has set aside.
        package var setAside: [String] = []
    }

    private typealias Directory = (files: LogDirectory, id: KafkaUUID)

    package let configuration: BrokerConfiguration
    private let fileSystem: FileSystemPort
    private let clusterID: String
    private let metadata: Directory
    /// Empty without the broker role.
    private let logDirectories: [Directory]

    private static let metadataFolder = PartitionFolder(
        TopicPartition(topic: PartitionFolder.metadataTopic, partition: 0))

    package var id: NodeID { self.configuration.nodeID }

    /// Locks the directories. Throws if one is in use, or is not formatted for this node.
    package init(_ configuration: BrokerConfiguration, fileSystem: FileSystemPort) throws(RecoveryError) {
        var opened: [String: Directory] = [:]
        var clusterID = ""
        func open(_ path: String) throws -> Directory {
            let remedy =
                "mount its disk, or format it with 'apus storage format --no-initial-controllers --ignore-formatted'"
            guard try fileSystem.attributes(path) != nil else {
                throw RecoveryError(.unusableDirectory, "\(path) does not exist; \(remedy)")
            }
            let resolved = try fileSystem.resolved(path)
            if let known = opened[resolved] { return known }
            let directory = try LogDirectory(path: path, cache: OpenFileCache(fileSystem: fileSystem, capacity: 1))
            guard let properties = try directory.metaProperties() else {
                throw RecoveryError(.unusableDirectory, "\(path) is not formatted; \(remedy)")
            }
            guard properties.nodeID == configuration.nodeID else {
                throw RecoveryError(
                    .unusableDirectory,
                    "\(path) belongs to node \(properties.nodeID), not \(configuration.nodeID); check node.id and log.dirs"
                )
            }
            guard opened.isEmpty || properties.clusterID == clusterID else {
                throw RecoveryError(
                    .otherCluster,
                    "\(path) belongs to cluster \(properties.clusterID), but the metadata directory to \(clusterID); "
                        + "check log.dirs")
            }
            clusterID = properties.clusterID
            let result = (directory, properties.directoryID ?? .zero)
            opened[resolved] = result
            return result
        }
        let paths = configuration.roles.contains(.broker) ? configuration.log.directories : []
        self.metadata = try Self.catching { try open(configuration.metadataLog.directory) }
        self.logDirectories = try Self.catching { try paths.map(open) }
        self.configuration = configuration
        self.fileSystem = fileSystem
        self.clusterID = clusterID
    }

    private static func catching<Value>(_ work: () throws -> Value) throws(RecoveryError) -> Value {
        do {
            return try work()
        } catch let error as RecoveryError {
            throw error
        } catch let error as LogError where error.code == .locked {
            throw RecoveryError(.running, "\(error.message); stop all nodes of the cluster first")
        } catch {
            let cause = (error as? LogError)?.message ?? "\(error)"
            throw RecoveryError(.storage, "\(cause); repair that, and run the command again")
        }
    }

    // MARK: Inspecting

    /// Reads the metadata log and the end of each partition log, after replaying what a crash has left in a journal.
    package func report(now: Timestamp) throws(RecoveryError) -> NodeReport {
        try Self.catching {
            var report = try self.metadataReport(of: Self.metadataFolder, now: now)
            for directory in self.logDirectories {
                try directory.files.replayJournal()
                let isClean = try directory.files.cleanShutdownMark() != nil
                let plan = try directory.files.recoveryPlan()
                let points = try self.offsets(.recoveryPoint, in: directory.files)
                let highWatermarks = try self.offsets(.highWatermark, in: directory.files)
                for folder in try directory.files.partitionFolders() where folder.state == .current {
                    guard case .log(let topicID)? = try directory.files.content(of: folder) else { continue }
                    let end = try LogFiles(folder: directory.files.path(of: folder), fileSystem: self.fileSystem)
                        .end(recoveryPoint: isClean ? nil : points[folder.partition] ?? 0)
                    report.producerID = max(report.producerID, end.producerID)
                    report.logs.append(
                        NodeReport.Log(
                            name: folder.partition, topicID: topicID, directoryID: directory.id,
                            end: OffsetAndEpoch(offset: end.offset, epoch: end.epoch), plan: plan,
                            highWatermark: highWatermarks[folder.partition] ?? 0))
                }
            }
            return report
        }
    }

    private func offsets(_ checkpoint: OffsetCheckpoint, in directory: LogDirectory) throws(LogError)
        -> [TopicPartition: Offset]
    {
        do {
            return try directory.offsets(checkpoint)
        } catch {
            // As at a start, the offsets then count as 0.
            guard error.code == .corruptFile else { throw error }
            return [:]
        }
    }

    /// A report without partitions. A metadata log with invalid contents counts as empty, because other nodes have copies.
    private func metadataReport(of folder: PartitionFolder, now: Timestamp) throws -> NodeReport {
        var report = NodeReport(
            clusterID: self.clusterID, key: ReplicaKey(id: self.id, directoryID: self.metadata.id), time: now)
        var recorded: VoterSet?
        let path = self.metadata.files.path(of: folder)
        do {
            if try self.exists(folder) { recorded = try self.readMetadata(at: path, into: &report) }
        } catch {
            if error is FileSystemError || (error as? LogError)?.code == .storage { throw error }
            report.damage = (error as? LogError)?.message ?? "\(error)"
        }
        let quorum = self.configuration.quorum
        let voters = (recorded?.members ?? []).compactMap(\.endpoints.first).map {
            HostPort(host: $0.host, port: $0.port)
        }
        report.controllers = (voters + quorum.voters.map(\.endpoint) + quorum.bootstrapServers).map(\.description)
        guard self.configuration.roles.contains(.controller) else { return report }
        // The node replaces this host when it starts with an advertised one.
        let knownHost =
            recorded?[self.id]?.endpoints.first?.host
            ?? self.configuration.quorum.voters.first { $0.id == self.id }?.endpoint.host ?? "localhost"
        report.endpoints = self.configuration.listeners.advertisedController.map {
            QuorumEndpoint(listenerName: $0.name, host: $0.isOnAllInterfaces ? knownHost : $0.host, port: $0.port)
        }
        return report
    }

    /// - Returns: the voters of a dynamic quorum.
    private func readMetadata(at path: String, into report: inout NodeReport) throws -> VoterSet? {
        var replay = MetadataReplay()
        let log = try OfflineMetadata(folder: path, fileSystem: self.fileSystem) {
            try replay.apply($0, at: $1, epoch: $2)
        }
        if log.isCutShort { report.damage = "it cannot be read from offset \(log.end.offset) on" }
        guard replay.image.metadataVersion != nil else { return nil }
        report.end = log.end
        report.metadata = replay.image.snapshotRecords().map { record in
            var writer = ByteWriter()
            record.encode(into: &writer, version: record.validVersions.upperBound)
            return writer.finish()
        }
        report.voters = log.voters?.voters ?? []
        // The metadata counts even if this file is damaged.
        let state = try QuorumState.read(folder: path, self.metadata.files)
        report.quorumEpoch = state?.leaderEpoch ?? 0
        if log.voters == nil { report.voters = (state?.voters ?? []).map { ReplicaKey(id: $0) } }
        return log.voters
    }

    private func exists(_ folder: PartitionFolder) throws -> Bool {
        let path = self.metadata.files.path(of: folder)
        guard try !self.fileSystem.isBrokenLink(path) else {
            throw RecoveryError(.unusableDirectory, "\(path) is a broken symbolic link; mount its disk, or remove it")
        }
        return try self.fileSystem.attributes(path) != nil
    }

    // MARK: Applying

    /// Sets the logs aside that the plan does not explain, and replaces the metadata log. The old one is renamed.
    ///
    /// All of it survives a power loss when this returns. After a crash during the call, the node has its old metadata log,
    /// none, or the complete new one, and another call finishes the work.
    package func apply(_ plan: RecoveryPlan) throws(RecoveryError) -> Outcome {
        try Self.catching {
            let directory = self.metadata.files
            let copy = Self.folder(.stray, of: plan)
            var outcome = Outcome(isChanged: try self.needs(plan), copy: directory.path(of: copy))
            // A process that was killed may not have flushed its last rename.
            for place in self.logDirectories + [self.metadata] { try place.files.synchronize() }
            guard outcome.isChanged else { return outcome }

            let staged = Self.folder(.future, of: plan)
            // Only an interrupted call with this plan leaves a directory of this name.
            if try self.exists(staged) { try self.fileSystem.removeTree(directory.path(of: staged)) }
            try directory.createFolder(staged, topicID: TopicID(.clusterMetadata))
            try OfflineMetadata.write(
                plan.image.snapshotRecords(), voters: VoterSet(members: [plan.voter]), end: plan.start, time: plan.time,
                folder: directory.path(of: staged), fileSystem: self.fileSystem)
            for place in self.logDirectories { outcome.setAside += try self.setAside(in: place.files, plan) }

            if try self.exists(Self.metadataFolder) {
                let free = try self.freeStrayID(for: Self.metadataFolder, in: directory, plan)
                _ = try directory.rename(Self.metadataFolder, to: .stray, id: free)
            } else if try !self.exists(copy) {
                // The copy is also the evidence of the plan that the node has.
                try directory.createFolder(copy, topicID: TopicID(.clusterMetadata))
            }
            _ = try directory.rename(staged, to: .current, id: .zero)
            return outcome
        }
    }

    /// False if the node has the plan already. Throws if the plan does not suit the node.
    private func needs(_ plan: RecoveryPlan) throws -> Bool {
        guard self.clusterID == plan.source.clusterID else {
            throw RecoveryError(
                .otherCluster,
                "node \(self.id) belongs to cluster \(self.clusterID), but the reports to \(plan.source.clusterID); "
                    + "check the configuration file and the reports")
        }
        guard self.configuration.quorum.voters.isEmpty else {
            throw RecoveryError(
                .staticVoters,
                "the recovered quorum is dynamic. In the files of all nodes, also of the lost ones, replace "
                    + "controller.quorum.voters by controller.quorum.bootstrap.servers=HOST:PORT,...; otherwise empty "
                    + "controllers could elect each other")
        }
        let copy = Self.folder(.stray, of: plan)
        var current = try self.metadataReport(of: Self.metadataFolder, now: plan.time)
        if current.end.epoch >= plan.start.epoch {
            // The copy alone may be from before a later plan.
            let lineages = try current.metadata.compactMap { QuorumLineage(record: try MetadataRecord(decoding: $0)) }
            if lineages.last?.planID == plan.image.quorumLineage.planID, try self.exists(copy) { return false }
            throw RecoveryError(
                .otherPlan,
                "node \(self.id) already has the metadata of a recovered quorum, but not from plan \(plan.id). If that "
                    + "quorum works, start the node; to join another one, empty its metadata directory; to change the plan, "
                    + "inspect all nodes again")
        }
        if plan.voter.key.id == self.id, try self.metadata.files.begunPlan() == plan.id {
            throw RecoveryError(
                .outdatedReport,
                "node \(self.id) has served under plan \(plan.id) and lost that metadata log, so it would begin a second "
                    + "quorum. If the quorum has a leader, replace the metadata directory of this node like a lost disk; "
                    + "otherwise stop all nodes, and inspect them again")
        }
        if current.end == .zero, try self.exists(copy) {
            current = try self.metadataReport(of: copy, now: plan.time)
        }
        // A broker writes to its partitions only after it has registered, which extends its metadata log.
        guard let report = plan.reports.first(where: { $0.id == self.id }),
            report.key != current.key || report.end != current.end
                || report.endpoints.isEmpty != current.endpoints.isEmpty
        else { return true }
        throw RecoveryError(
            .outdatedReport,
            "node \(self.id) has changed since its report: it has run, or has another disk or role. Stop all nodes, and "
                + "inspect them again")
    }

    /// Renames the logs that the plan does not explain to stray directories, which a broker keeps without a mark that
    /// allows their deletion.
    private func setAside(in directory: LogDirectory, _ plan: RecoveryPlan) throws -> [String] {
        // The journal names the directories, and this node may not have made a report.
        try directory.replayJournal()
        var paths: [String] = []
        let isRival = try plan.lineage.relation(of: directory.recoveryPlan()) == .rival
        for folder in try directory.partitionFolders() where folder.state != .deleted {
            guard case .log(let topicID)? = try directory.content(of: folder) else { continue }
            let isCache = plan.image.topic(id: topicID).map { plan.image.isCloudTopic($0.name) } ?? false
            let isRivalCache = isRival && isCache
            guard isRivalCache || !plan.explains(folder.partition, topicID: topicID, on: self.id) else { continue }
            // A broker would take the log of a cloud partition for that of a deleted topic, or compare it with the store.
            if try directory.storeMark(of: folder)?.isClosed == true || isRivalCache {
                try directory.removeStoreMark(of: folder)
            }
            guard folder.state != .stray else { continue }
            let id = try self.freeStrayID(for: folder, in: directory, plan)
            paths.append(directory.path(of: try directory.rename(folder, to: .stray, id: id)))
        }
        // The plan has judged these logs, so the broker must not set the others aside too.
        if plan.hasReport(self.id), isRival {
            try directory.setRecoveryPlan(plan.id)
        }
        return paths
    }

    /// Kafka and Apus both ignore these names of the metadata log.
    private static func folder(_ state: PartitionFolder.State, of plan: RecoveryPlan) -> PartitionFolder {
        Self.metadataFolder.renamed(to: state, id: Self.nameID(plan, number: 0))
    }

    /// An id in the name of a directory, which begins with that of the plan.
    private static func nameID(_ plan: RecoveryPlan, number: UInt64) -> KafkaUUID {
        KafkaUUID(high: UInt64(plan.checksum) << 32, low: number)
    }

    private func freeStrayID(
        for folder: PartitionFolder, in directory: LogDirectory, _ plan: RecoveryPlan
    ) throws -> KafkaUUID {
        var number: UInt64 = 0
        while try directory.content(of: folder.renamed(to: .stray, id: Self.nameID(plan, number: number))) != nil {
            number += 1
        }
        return Self.nameID(plan, number: number)
    }
}
