import Core
import Log
import Messages
import Metadata
import System
import Wire

/// The file `bootstrap.checkpoint` of a formatted directory, which contains the first metadata records of a new
/// cluster.
enum BootstrapRecords {
    /// The metadata records of the file; none if the file does not exist. Throws `corruptFile` if it cannot be read, or
    /// if the controller could not write the records to the metadata log.
    static func read(_ directory: LogDirectory) throws(LogError) -> [MetadataRecord] {
        let path = "\(directory.path)/\(BootstrapCheckpoint.fileName)"
        let contents: ByteSlice?
        do {
            contents = try directory.fileSystem.contents(of: path, maxBytes: BootstrapCheckpoint.bytesMax)
        } catch {
            throw LogError(error)
        }
        guard let contents else { return [] }
        do {
            let records = try BootstrapCheckpoint(decoding: contents).records
            try self.check(records)
            return records
        } catch {
            throw LogError(.corruptFile, "\(path) cannot be read: \(error)")
        }
    }

    /// Applies the records to an empty image, in a metadata transaction like the first controller. Every node that reads
    /// an invalid record from the metadata log stops.
    private static func check(_ records: [MetadataRecord]) throws(MetadataError) {
        var replay = MetadataReplay()
        let transaction =
            [.beginTransaction(BeginTransactionRecord())] + records + [.endTransaction(EndTransactionRecord())]
        for (index, record) in transaction.enumerated() {
            try replay.apply(record, at: Offset(Int64(index)), epoch: 0)
        }
        guard replay.image.metadataVersion != nil else {
            throw MetadataError(.unsupportedFeatureLevel, "it has no record for the feature metadata.version")
        }
    }
}
