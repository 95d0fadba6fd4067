import Assembly
import Chaos
import Core
import Metadata
import Serving
import SimulatedStorage
import Wire

/// The records that any quorum of a cluster has acknowledged, compared with the files on all disks.
final class RecoveryLedger {
    private struct Record {
        var value: WrittenValue
        var partition: TopicPartition
        var offset: Offset
        var epoch: LeaderEpoch
    }

    private let cluster: SimulatedCluster
    private var records: [Record] = []
    /// Those whose last disk the operator has wiped.
    private var destroyed: Set<WrittenValue> = []
    /// The last version of each report that a controller has had. A later recovery may lose it with the metadata.
    private var reports: [String: LossReport] = [:]
    private let scratch = CompressionScratch()

    init(_ cluster: SimulatedCluster) { self.cluster = cluster }

    func acknowledged(_ value: WrittenValue, in partition: TopicPartition, at offset: Offset, epoch: LeaderEpoch) {
        self.records.append(Record(value: value, partition: partition, offset: offset, epoch: epoch))
    }

    /// Excuses the records that only this node has. Call it before its disks are wiped.
    func wiping(_ node: SimulatedNode) {
        let others = self.values(on: self.cluster.nodes.filter { $0 !== node })
        self.destroyed.formUnion(self.values(on: [node]).subtracting(others))
    }

    /// Each record is in a log, or was set aside where no node will delete it.
    func checkDisks() throws(Violation) {
        for image in self.cluster.nodes.compactMap({ $0.node?.controllerImage }) {
            for report in image.lossReports.all {
                self.reports["\(report.name) \(report.leaderEpoch) \(report.time)"] = report
            }
        }
        let kept = self.values(on: self.cluster.nodes).union(self.destroyed)
        guard let lost = self.records.first(where: { !kept.contains($0.value) }) else { return }
        throw Violation(
            .lastCopy, "no disk keeps the acknowledged record at offset \(lost.offset) of \(lost.partition)")
    }

    /// In a cluster at rest, replicas are equal, and each record is served, in a stray directory, or in a loss report.
    func checkServed(in image: MetadataImage) throws(Violation) {
        var explained = self.values(on: self.cluster.nodes) { $0.hasSuffix("-stray") }.union(self.destroyed)
        for name in Set(self.records.map(\.partition)).sorted() {
            let logs = (image.partition(name)?.replicas ?? []).map { id in
                let node = self.cluster.node(id)
                let folder = "\(ClusterShape.logDirectory)/\(name)"
                let files = node.disk.files(under: folder).filter { $0.hasPrefix(folder + "/") }
                return files.filter { $0.hasSuffix(".log") }.sorted().flatMap { self.values(in: $0, on: node.disk) }
            }
            guard Set(logs).count <= 1 else {
                throw Violation(.lastCopy, "the in-sync replicas of \(name) have different records: \(logs)")
            }
            explained.formUnion(logs.joined())
        }
        for record in self.records where !explained.contains(record.value) && !self.isReported(record) {
            throw Violation(.lastCopy, "no report names the lost offset \(record.offset) of \(record.partition)")
        }
    }

    private func isReported(_ record: Record) -> Bool {
        self.reports.values.contains { report in
            // A report says nothing about what its own leader or a later one has acknowledged.
            guard report.name == record.partition, record.epoch < report.leaderEpoch else { return false }
            if report.certain?.contains(record.offset) == true { return true }
            guard let span = report.possible else { return false }
            return (span.firstOffset ?? 0) <= record.offset && record.offset < (span.endOffset ?? Offset(.max))
        }
    }

    private func values(on nodes: [SimulatedNode], inFolders isWanted: (String) -> Bool = { _ in true }) -> Set<
        WrittenValue
    > {
        var values: Set<WrittenValue> = []
        for node in nodes {
            let disk = DiskCopy(of: node).replayed()
            let files = Set(disk.files(under: ClusterShape.logDirectory + "/"))
            for path in files where path.hasSuffix(".log") || path.hasSuffix(".set-aside") {
                let folder = "/" + path.split(separator: "/").dropLast().joined(separator: "/")
                guard isWanted(folder), !folder.hasSuffix("-delete"), !files.contains(folder + "/apus-deletable") else {
                    continue
                }
                if path.hasSuffix(".log"), files.contains(folder + "/apus-log-deletable") { continue }
                values.formUnion(self.values(in: path, on: disk))
            }
        }
        return values
    }

    private func values(in path: String, on disk: SimulatedFileSystem) -> [WrittenValue] {
        var values: [WrittenValue] = []
        for batch in RecordBatchSequence(ByteSlice(disk.content(of: path) ?? [])) where batch.hasValidChecksum {
            values += (StoredRecord.reads(batch, scratch: self.scratch) ?? []).map(\.value)
        }
        return values
    }
}
