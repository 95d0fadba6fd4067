import ApusCore
import ClusterMetadata
import KafkaStoredMessages
import LogStorage
package import Logins
import Quorum
package import Serving
import Telemetry

extension QuorumRuntime {
    /// The credentials on disk: those in the metadata log, or in the bootstrap records of a new cluster. Blocks on the
    /// disk.
    package func storedCredentials() throws(StartError) -> ScramCredentials.Stored {
        var image = MetadataImage()
        func take(_ records: [MetadataRecord]) throws(MetadataError) {
            for record in records {
                switch record {
                case .userScramCredential, .removeUserScramCredential: try image.apply(record, at: 0, epoch: 0)
                default: break
                }
            }
        }
        var endOffset: Offset = 0
        do {
            endOffset = try StoredMetadata.forEachBatch(in: self.metadataLog) { (batch) throws(QuorumError) in
                do throws(MetadataError) {
                    try take(batch.records)
                } catch {
                    // Uncommitted records at the end of the log may be invalid, for example remove a credential twice.
                    self.log.debug("cannot apply a stored credential", ["error": LogValue("\(error)")])
                }
            }
            if endOffset == 0 { try take(self.bootstrapRecords) }
        } catch {
            throw StartError(.storage, "cannot read SCRAM credentials from the metadata log: \(error)")
        }
        return ScramCredentials.Stored(credentials: image.scramCredentials, endOffset: endOffset)
    }
}
