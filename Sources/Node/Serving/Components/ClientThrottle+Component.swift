package import Metadata

extension ClientThrottle: NodeComponent {
    package func replicasUpdated(_ publication: MetadataPublication) {
        if !publication.delta.changedClientQuotas.isEmpty { self.apply(publication.image.clientQuotas) }
    }
}
