package import ApusCore
import FileSystem
import KafkaPrimitives

/// An offset of committed metadata. Only offsets with the same plan can be compared.
package struct MetadataPosition: Sendable {
    package let offset: Offset
    /// The last recovery plan of the quorum, if any.
    package let plan: String?

    /// The files are not hidden, so that `rm -r DIR/*` cannot leave them to the logs of another cluster.
    package enum File: String, Sendable {
        /// The metadata that the broker had applied at its last checkpoint.
        case applied = "metadata-applied"
        /// The older metadata with which the broker has refused to start.
        case refused = "metadata-refused"

        package func path(in directory: String) -> String { "\(directory)/\(self.rawValue)" }
    }

    package init(offset: Offset, plan: String?) {
        self.offset = offset
        self.plan = plan
    }

    fileprivate var line: String {
        let offsets = "\(self.offset.rawValue) \(self.offset.rawValue)"
        guard let plan = self.plan else { return offsets }
        return "\(offsets) \(plan)"
    }
}

extension LogDirectory {
    private static let positionBytesMax = 4096

    /// Nil without a valid file.
    ///
    /// Format: like the checkpoints, with one line `offset offset [plan]`. The second offset shows damage.
    package func metadataPosition(_ file: MetadataPosition.File) throws(LogError) -> MetadataPosition? {
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try self.fileSystem.contents(of: file.path(in: self.path), maxBytes: Self.positionBytesMax)
        }
        guard let bytes, let words = CheckpointText.decode(bytes)?.first else { return nil }
        guard words.count >= 2, words[0] == words[1], let offset = Int64(words[0]) else { return nil }
        return MetadataPosition(offset: Offset(offset), plan: words.count > 2 ? String(words[2]) : nil)
    }

    /// Nil removes the file. Survives a power loss when it returns.
    package func setMetadataPosition(_ position: MetadataPosition?, _ file: MetadataPosition.File) throws(LogError) {
        let path = file.path(in: self.path)
        try LogError.storage { () throws(FileSystemError) in
            if let position {
                try self.fileSystem.replaceContents(of: path, with: CheckpointText.encode([position.line]))
            } else {
                try self.fileSystem.removeIfPresent(path)
                try self.fileSystem.synchronizeDirectory(self.path)
            }
        }
    }
}
