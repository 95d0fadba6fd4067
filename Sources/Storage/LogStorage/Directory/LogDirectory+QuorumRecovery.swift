import ApusCore
import FileSystem
import KafkaPrimitives

/// The files that tie a directory to the history of its quorum. Kafka and earlier releases ignore them.
extension LogDirectory {
    private static let wordBytesMax = 4096

    private static func planPath(in directory: String) -> String { "\(directory)/.apus_recovery" }
    private var begunPlanPath: String { "\(self.path)/.apus_recovery_begun" }

    /// The last plan of the quorum under which the partition logs were written; nil without a valid file.
    ///
    /// Format: like the checkpoints, with one line `plan`.
    package func recoveryPlan() throws(LogError) -> String? { try self.word(at: Self.planPath(in: self.path)) }

    /// The last plan under which this node has elected itself, in the same format. It outlasts the metadata log.
    package func begunPlan() throws(LogError) -> String? { try self.word(at: self.begunPlanPath) }

    private func word(at path: String) throws(LogError) -> String? {
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.contents(of: path, maxBytes: Self.wordBytesMax)
        }
        return bytes.flatMap { CheckpointText.decode($0)?.first?.first }.map { String($0) }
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

    /// An empty file that says that the quorum may have forgotten committed metadata. Only an operator deletes it.
    package static let metadataLossName = ".apus_metadata_loss"

    package static func metadataLossPath(in directory: String) -> String { "\(directory)/\(Self.metadataLossName)" }

    /// Survives a power loss when it returns.
    package func writeMetadataLossMark() throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(of: Self.metadataLossPath(in: self.path), with: [])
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
