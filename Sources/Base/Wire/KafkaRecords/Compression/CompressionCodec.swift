/// The compression codec of a batch. The raw value is the one in the lowest three bits of the attributes.
package enum CompressionCodec: Int8, Hashable, Sendable, CaseIterable {
    case none = 0
    case gzip = 1
    case snappy = 2
    case lz4 = 3
    case zstd = 4

    /// The name in configs and tools.
    package var name: String {
        switch self {
        case .none: "none"
        case .gzip: "gzip"
        case .snappy: "snappy"
        case .lz4: "lz4"
        case .zstd: "zstd"
        }
    }

    /// The codec with this name. `uncompressed` is the name of `none` in topic configs. Nil for an unknown name.
    package init?(name: String) {
        switch name {
        case "none", "uncompressed": self = .none
        case "gzip": self = .gzip
        case "snappy": self = .snappy
        case "lz4": self = .lz4
        case "zstd": self = .zstd
        default: return nil
        }
    }
}

/// A codec with its level.
package struct CompressionSetting: Hashable, Sendable {
    package var codec: CompressionCodec
    /// gzip 1 to 9, lz4 1 to 17, zstd -131072 to 22; nil is the default (6, 9 and 3). The others have no level.
    package var level: Int32?

    package init(_ codec: CompressionCodec, level: Int32? = nil) {
        self.codec = codec
        self.level = level
    }
}

/// The compression of a topic's batches, as set by `compression.type` and the level.
package enum TopicCompression: Hashable, Sendable {
    /// Keeps the compression of the producer.
    case producer
    /// Stores all batches with this compression and rewrites others.
    case fixed(CompressionSetting)
}
