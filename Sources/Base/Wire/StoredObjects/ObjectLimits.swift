/// Keeps segments and manifests within the 2,047 MiB that a store reads and writes at once.
package enum ObjectLimits {
    /// The most bytes of one batch. With its indexes, its segment stays within the 256 MiB that all releases read.
    package static let partBytesMax = 240 << 20
    /// The most producers that a tiered or cloud partition admits. They fit into `partBytesMax`, with up to 154 bytes each.
    package static let producerCountMax = 1_500_000
    /// The most bytes of the producers of a manifest. The rest is for entries, leader epochs and configs.
    ///
    /// A manifest can have more producers than are admitted: those from before tiering, and those whose records have expired.
    package static let producerBytesMax = 2000 << 20
}
