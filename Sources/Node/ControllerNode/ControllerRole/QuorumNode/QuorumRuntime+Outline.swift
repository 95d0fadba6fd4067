import Core
import Log
import Messages
package import Metadata
import System

extension QuorumRuntime {
    /// The brokers, the configs of all brokers and the inspector's topic without its partition, as they are on the disk. A
    /// node that starts without a quorum applies nothing after its last snapshot, and knows them only this way.
    ///
    /// The last records may be uncommitted. `completion` is called on the control loop.
    package func readOutline(completion: @escaping @Sendable (MetadataImage) -> Void) {
        self.loop.execute {
            self.driver.inspectLog { metadataLog in
                let image = self.outline(in: metadataLog)
                self.loop.execute { completion(image) }
            }
        }
    }

    private func outline(in metadataLog: MetadataLog) -> MetadataImage {
        var image = MetadataImage()
        do {
            _ = try StoredMetadata.forEachBatch(in: metadataLog) { batch in
                for record in batch.records where Self.isInOutline(record) {
                    do throws(MetadataError) {
                        try image.apply(record, at: 0, epoch: 0)
                    } catch {
                        // Uncommitted records at the end of the log may be invalid.
                        self.log.debug("cannot apply a stored record", ["error": LogValue("\(error)")])
                    }
                }
            }
        } catch {
            self.log.warn("cannot read the receivers from the metadata log", ["error": LogValue("\(error)")])
        }
        return image
    }

    private static func isInOutline(_ record: MetadataRecord) -> Bool {
        switch record {
        case .registerBroker, .unregisterBroker: true
        case .config(let config): config.resourceName.isEmpty
        case .topic(let topic): topic.name == InternalTopic.management
        default: false
        }
    }
}
