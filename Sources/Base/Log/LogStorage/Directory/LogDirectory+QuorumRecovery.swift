import Core
import System
import Wire

/// The files that tie a directory to the history of its quorum. Kafka and earlier releases ignore them.
extension LogDirectory {
    private static let wordBytesMax = 4096

    private static func planPath(in directory: String) -> String { "\(directory)/.apus_recovery" }
    private var begunPlanPath: String { "\(self.path)/.apus_recovery_begun" }

    /// The last plan of the quorum under which the partition logs were written; nil without a valid file.
    ///
    /// Format: like the checkpoints, with one line `plan`.
    package func recoveryPlan() throws(LogError) -> String? { try self.words(at: Self.planPath(in: self.path)).first }

    /// The last plan under which this node has elected itself, in the same format. It outlasts the metadata log.
    package func begunPlan() throws(LogError) -> String? { try self.words(at: self.begunPlanPath).first }

    /// The file is not hidden, so that `rm -r DIR/*` cannot leave it to the logs of another cluster.
    package var appliedMetadataPath: String { "\(self.path)/metadata-applied" }

    /// The metadata that the broker has last applied; nil without a valid file.
    ///
    /// Format: like the checkpoints, with one line `position position [plan]`. The second position shows damage.
    package func appliedMetadata() throws(LogError) -> (position: String, plan: String?)? {
        let words = try self.words(at: self.appliedMetadataPath)
        return words.count >= 2 && words[0] == words[1] ? (words[0], words.dropFirst(2).first) : nil
    }

    /// Survives a power loss when it returns.
    package func setAppliedMetadata(_ position: String, plan: String?) throws(LogError) {
        let line = "\(position) \(position)" + (plan.map { " \($0)" } ?? "")
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(of: self.appliedMetadataPath, with: CheckpointText.encode([line]))
        }
    }

    /// Keeps brokers of 0.4.0 out, which would ignore the journal and the bin. That survives a power loss when this returns.
    ///
    /// Only that release reads the file. If it has more than `wordBytesMax`, it leaves the directory unopened and names the file.
    package func excludePreviousRelease() throws(LogError) {
        let path = "\(self.path)/metadata-refused"
        try LogError.storage { () throws(FileSystemError) in
            guard try self.fileSystem.attributes(path)?.size ?? 0 <= Self.wordBytesMax else { return }
            let reason = "This directory needs Apus 0.5.0 or later. The disk is sound: keep it, and upgrade the node."
            let padding = String(repeating: " ", count: Self.wordBytesMax)
            try self.fileSystem.replaceContents(of: path, with: Array("\(reason)\(padding)\n".utf8))
        }
    }

    private func words(at path: String) throws(LogError) -> [String] {
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.contents(of: path, maxBytes: Self.wordBytesMax)
        }
        let line: [Substring] = bytes.flatMap { CheckpointText.decode($0)?.first } ?? []
        return line.map { String($0) }
    }

    /// Survives a power loss when it returns.
    ///
    /// - Parameter other: the path of another log directory of this node.
    package func setRecoveryPlan(_ plan: String?, of other: String? = nil) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(
                of: Self.planPath(in: other ?? self.path), with: CheckpointText.encode(plan.map { [$0] } ?? []))
        }
    }

    /// Survives a power loss when it returns.
    package func setBegunPlan(_ plan: String) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(of: self.begunPlanPath, with: CheckpointText.encode([plan]))
        }
    }

    /// Removes the mark of a log that is not open. That survives a power loss when this returns.
    package func removeStoreMark(of folder: PartitionFolder) throws(LogError) {
        try self.setStoreMark(nil, of: folder)
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.synchronizeDirectory(self.path(of: folder))
        }
    }

    /// An empty file that keeps a node from starting after another quorum has ended its own. It goes with the metadata log.
    package var replacedMarkPath: String { "\(self.path)/\(MetadataLog.folderName)/quorum-replaced" }

    package func hasReplacedMark() throws(LogError) -> Bool {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.attributes(self.replacedMarkPath) != nil
        }
    }

    /// Survives a power loss when it returns.
    package func writeReplacedMark() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(of: self.replacedMarkPath, with: [])
        }
    }
}
