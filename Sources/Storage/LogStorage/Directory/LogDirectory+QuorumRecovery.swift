import FileSystem
import KafkaPrimitives

/// The files that the recovery of a quorum leaves in a directory. Kafka and earlier releases ignore them.
extension LogDirectory {
    private static let planBytesMax = 4096

    private var planPath: String { "\(self.path)/.apus_recovery" }

    /// The last plan of the quorum under which the partition logs were written; nil without a valid file.
    ///
    /// Format: like the checkpoints, with one line `plan`.
    package func recoveryPlan() throws(LogError) -> String? {
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.contents(of: self.planPath, maxBytes: Self.planBytesMax)
        }
        return bytes.flatMap { CheckpointText.decode($0)?.first?.first }.map { String($0) }
    }

    /// Survives a power loss when it returns.
    package func setRecoveryPlan(_ plan: String?) throws(LogError) {
        try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.replaceContents(
                of: self.planPath, with: CheckpointText.encode(plan.map { [$0] } ?? []))
        }
    }

    /// An empty file that keeps a voter from starting after another quorum has ended its own. It goes with the metadata log.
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
