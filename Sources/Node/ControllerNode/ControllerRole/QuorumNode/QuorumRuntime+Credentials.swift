package import Configuration
package import Core
import Log
import Messages
import Metadata
package import Serving
import System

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

    /// Gives `security` the dynamic configs of its node that are in the metadata log, before the node knows how much of
    /// the log is committed. Blocks on the disk.
    package func restore(_ security: ListenerSecurity, of node: NodeID) throws(StartError) {
        guard security.usesTLS else { return }
        let own = ConfigResource.broker(node)
        var configs: [String: String] = [:]
        var lastEpoch: LeaderEpoch = 0
        do {
            let endOffset = try StoredMetadata.forEachBatch(in: self.metadataLog) { (batch) throws(QuorumError) in
                lastEpoch = max(lastEpoch, batch.epoch)
                for case .config(let record) in batch.records
                where record.resourceType == own.kind.rawValue && record.resourceName == own.name {
                    configs[record.name] = record.value
                }
            }
            security.restore(configs, storedUpTo: endOffset, lastEpoch: lastEpoch)
        } catch {
            throw StartError(.storage, "cannot read the TLS configs from the metadata log: \(error)")
        }
    }
}
