import Core

/// Configs for moving replicas between the log directories of a broker (KIP-113).
package struct ReplicaMoveConfiguration: Hashable, Sendable {
    /// `replica.alter.log.dirs.io.max.bytes.per.second`, for all moves together; nil for no limit.
    package var moveBytesPerSecondMax: Int64?
    /// `num.replica.alter.log.dirs.threads`; nil for one thread per log directory.
    package var moveThreadCount: Int?

    /// Reads the configs from `layers`. Invalid dynamic values count as not set, because another version may have accepted
    /// them.
    package init(_ layers: ConfigLayers) {
        self.moveBytesPerSecondMax = Self.number("replica.alter.log.dirs.io.max.bytes.per.second", layers)
        self.moveThreadCount = Self.number("num.replica.alter.log.dirs.threads", layers).map { Int(clamping: $0) }
    }

    private static func number(_ name: String, _ layers: ConfigLayers) -> Int64? {
        guard let number = layers.text(name).flatMap({ Int64($0.trimmed) }), (0..<Int64.max).contains(number) else {
            return nil
        }
        return number
    }
}
