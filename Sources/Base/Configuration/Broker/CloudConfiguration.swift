package import Core

/// The object store of a node: `apus.cloud.*`.
package struct CloudConfiguration: Hashable, Sendable {
    /// `apus.cloud.store`
    package enum Store: Hashable, Sendable {
        case directory(String)
        case s3(Bucket)
    }

    /// `apus.cloud.s3.*`. What is nil comes from the environment.
    package struct Bucket: Hashable, Sendable {
        package var name: String
        /// Empty, or with a slash at its end.
        package var prefix: String
        /// `http://` or `https://`, a host and perhaps a port.
        package var endpoint: String?
        package var region: String?
        /// Nil to choose by the endpoint.
        package var isInHostName: Bool?
        /// Both or neither are set.
        package var accessKeyID: String?
        package var secretAccessKey: String?
        package var authoritiesPath: String?
    }

    package let store: Store
    /// `apus.cloud.cache.bytes`, or a share of the node's memory.
    package let cacheBytes: Int
    /// `apus.cloud.read.ahead.bytes`
    package let readAheadBytesMax: Int
    /// `apus.cloud.linger.ms`, or its default for the kind of store.
    package let linger: Interval
    /// `apus.cloud.stream.bytes`
    package let writeAheadBytesMax: Int
    /// `apus.cloud.pending.bytes`
    package let pendingBytesMax: Int
    /// `apus.cloud.backup.interval.ms`; nil for no backups.
    package let backupInterval: Interval?

    /// S3 allows 1,024 bytes for a key, and the keys below the prefix have up to 512.
    private static let prefixBytesMax = 400

    /// Nil without `apus.cloud.store`. A node does not need to be configured otherwise, so commands can use this.
    package init?(_ layers: ConfigLayers) throws(ConfigurationError) {
        let settings = try ConfigSettings.load(layers, table: .broker)
        try self.init(settings, layers: layers)
    }

    init?(_ settings: ConfigSettings, layers: ConfigLayers) throws(ConfigurationError) {
        let text: String = settings.string("apus.cloud.store") ?? ""
        let isBucket = text.hasPrefix("s3://")
        if !isBucket, let database = settings.string("apus.table.glue.database"), !database.isEmpty {
            throw Self.invalid("apus.table.glue.database", layers, "it needs apus.cloud.store=s3://bucket/prefix")
        }
        guard !text.isEmpty else { return nil }
        if isBucket {
            self.store = .s3(try Self.bucket(text.dropFirst("s3://".count), settings, layers))
        } else if text.split(separator: "/").first?.hasSuffix(":") == true || text.utf8.contains(0) {
            throw Self.invalid("apus.cloud.store", layers, "expected a directory or s3://bucket/prefix")
        } else {
            self.store = .directory(text)
        }
        let isCacheSet = layers.text("apus.cloud.cache.bytes") != nil
        self.cacheBytes = isCacheSet ? settings.int("apus.cloud.cache.bytes") : layers.memory[.storeReads]
        self.readAheadBytesMax = settings.int("apus.cloud.read.ahead.bytes")
        self.linger = .milliseconds(settings.optionalInteger("apus.cloud.linger.ms") ?? (isBucket ? 250 : 2))
        self.writeAheadBytesMax = settings.int("apus.cloud.stream.bytes")
        self.pendingBytesMax = settings.int("apus.cloud.pending.bytes")
        let backupInterval = settings.interval("apus.cloud.backup.interval.ms")
        self.backupInterval = backupInterval == .zero ? nil : backupInterval
    }

    private static func bucket(
        _ path: Substring, _ settings: ConfigSettings, _ layers: ConfigLayers
    ) throws(ConfigurationError) -> Bucket {
        func text(_ name: String) -> String? { settings.string(name).flatMap { $0.isEmpty ? nil : $0 } }
        let parts = path.split(separator: "/")
        guard let name = parts.first, !path.hasPrefix("/"), path.utf8.count <= Self.prefixBytesMax,
            parts.allSatisfy({ Self.consists($0, ofLettersDigitsAnd: "._-") && !$0.hasPrefix(".") })
        else {
            throw Self.invalid(
                "apus.cloud.store", layers,
                "expected s3://bucket/prefix with at most \(Self.prefixBytesMax) letters, digits, '.', '_', '-' and '/'"
            )
        }
        let addressing = text("apus.cloud.s3.addressing")
        let bucket = Bucket(
            name: String(name), prefix: parts.dropFirst().map { $0 + "/" }.joined(),
            endpoint: text("apus.cloud.s3.endpoint"), region: text("apus.cloud.s3.region"),
            isInHostName: addressing == "auto" ? nil : addressing == "host",
            accessKeyID: text("apus.cloud.s3.access.key.id"), secretAccessKey: text("apus.cloud.s3.secret.access.key"),
            authoritiesPath: text("apus.cloud.s3.ca.location"))
        if let endpoint = bucket.endpoint, !Self.isEndpoint(endpoint) {
            throw Self.invalid("apus.cloud.s3.endpoint", layers, "expected http://host:port or https://host:port")
        }
        if let region = bucket.region, !Self.consists(region[...], ofLettersDigitsAnd: "_-") {
            throw Self.invalid("apus.cloud.s3.region", layers, "expected the name of a region, such as eu-west-1")
        }
        if (bucket.accessKeyID == nil) != (bucket.secretAccessKey == nil) {
            throw ConfigurationError(
                .conflict, "apus.cloud.s3.access.key.id and apus.cloud.s3.secret.access.key must be set together")
        }
        return bucket
    }

    private static func isEndpoint(_ text: String) -> Bool {
        let parts = text.split(separator: "/")
        return parts.count == 2 && (text.hasPrefix("http://") || text.hasPrefix("https://"))
            && Self.consists(parts[1], ofLettersDigitsAnd: "._-:[]")
    }

    private static func consists(_ text: Substring, ofLettersDigitsAnd others: String) -> Bool {
        text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || others.contains($0)) }
    }

    /// The value is not shown, because a URL may contain a password.
    private static func invalid(_ name: String, _ layers: ConfigLayers, _ reason: String) -> ConfigurationError {
        ConfigurationError(.invalidValue, "\(layers.origin(name)): \(name): \(reason)")
    }
}
