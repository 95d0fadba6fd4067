package import Core
package import Metadata

/// Publishes committed metadata on a node without the broker role, which has no replicas to update first.
package final class ImmediatePublisher: NodeComponent {
    private let metadata: PublishedMetadata

    package init(_ metadata: PublishedMetadata) { self.metadata = metadata }

    package func committed(_ publication: MetadataPublication, controller: NodeID) {
        self.metadata.publish(
            PublishedMetadata.Snapshot(
                image: publication.image, endOffset: publication.image.lastOffset + 1, controller: controller))
    }
}
