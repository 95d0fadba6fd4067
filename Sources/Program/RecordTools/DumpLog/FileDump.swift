package import Configuration
import System

/// Prints and checks the files of a log directory, each according to its name.
package enum FileDump {
    /// - Returns: the number of problems. A file that cannot be read is one.
    package static func run(_ paths: [String], _ options: DumpOptions, _ terminal: Terminal) -> Int {
        var report = DumpReport(terminal: terminal, isJSON: options.isJSON)
        let fileSystem = PosixFileSystem()
        for path in paths {
            do throws(FileSystemError) {
                try self.dump(path, options, fileSystem, &report)
            } catch {
                report.problem("\(error)")
            }
            report.end()
        }
        return report.problemCount
    }

    private static func dump(
        _ path: String, _ options: DumpOptions, _ fileSystem: PosixFileSystem, _ report: inout DumpReport
    ) throws(FileSystemError) {
        guard let file = StoredFile(path) else {
            report.begin(path, "unknown")
            report.problem("unknown type of file")
            return
        }
        report.begin(path, file.kind.rawValue)
        switch file.kind {
        case .segment, .metadataSnapshot:
            var dump = LogDump(file, options, try fileSystem.open(path, .readOnly))
            try dump.run(&report)
        case .offsetIndex, .timeIndex:
            try IndexDump(file, fileSystem).run(&report)
        case .transactionIndex: try TransactionIndexDump.run(file, fileSystem, &report)
        case .producerSnapshot: try ProducerSnapshotDump.run(file, fileSystem, &report)
        case .leaderEpochs, .offsetCheckpoint:
            CheckpointDump(file.kind).run(try fileSystem.wholeText(of: path), &report)
        case .partitionMetadata, .metaProperties:
            PropertiesDump.run(file.kind, try fileSystem.wholeText(of: path), &report)
        case .quorumState: JSONFileDump.quorumState(try fileSystem.wholeText(of: path), &report)
        // A start accepts any content of a marker, so it only has to be readable.
        case .recoveryMarker: _ = try fileSystem.wholeText(of: path)
        case .cleanShutdown: JSONFileDump.cleanShutdown(try fileSystem.wholeText(of: path), &report)
        }
    }
}
