package import Core

/// The key of a table's file in the object store. A key never gets other bytes.
package struct TableKey: Hashable, Comparable, Sendable, LosslessStringConvertible {
    package var table: KafkaUUID
    package var kind: Kind
    /// The generation of the table in which the file was written.
    package var generation: Int64
    /// Orders metadata files. It begins the file's name, where readers expect the version.
    package var number: Int64
    /// Random, so that two writers never use one key.
    package var id: KafkaUUID

    /// The raw value ends the key.
    package enum Kind: String, Hashable, Sendable {
        case rows = "parquet"
        case deletes = "deletes.parquet"
        case manifest = "manifest.avro"
        case manifestList = "list.avro"
        case metadata = "metadata.json"

        var isParquet: Bool { self == .rows || self == .deletes }
    }

    package static let root = "tables/"

    package init(table: KafkaUUID, kind: Kind, generation: Int64, number: Int64 = 0, id: KafkaUUID) {
        precondition(generation >= 0 && number >= 0)
        self.table = table
        self.kind = kind
        self.generation = generation
        self.number = number
        self.id = id
    }

    /// Nil for a key that Apus does not write. Such objects are never served or deleted.
    package init?(_ key: String) {
        let name = (key.split(separator: "/").last ?? "").split(separator: ".", maxSplits: 1)
        let parts = (name.first ?? "").split(separator: "-", maxSplits: 2)
        guard name.count == 2, parts.count == 3, let table = Self.table(ofKey: key),
            let kind = Kind(rawValue: String(name[1])), let id = KafkaUUID(hyphenated: String(parts[2])),
            let number = Int64(parts[0]), let generation = Int64(parts[1]),
            // A caller may count on from these.
            max(number, generation) < 1 << 62
        else { return nil }
        self.init(table: table, kind: kind, generation: generation, number: number, id: id)
        guard self.description == key else { return nil }
    }

    package var description: String {
        let folder = Self.folder(of: self.table) + (self.kind.isParquet ? "data/" : "metadata/")
        let name = "\(self.number.padded(to: 10))-\(self.generation.padded(to: 10))-\(self.id.hyphenated)"
        return "\(folder)\(name).\(self.kind.rawValue)"
    }

    /// The prefix of all keys of a table.
    package static func folder(of table: KafkaUUID) -> String { "\(Self.root)\(table.hyphenated)/" }

    /// The table in whose folder a key or prefix lies.
    package static func table(ofKey key: String) -> KafkaUUID? {
        guard let table = KafkaUUID(hyphenated: String(key.dropFirst(Self.root.count).prefix(36))) else { return nil }
        return key.hasPrefix(Self.folder(of: table)) ? table : nil
    }

    /// Older files come first. A listing has another order.
    package static func < (lhs: TableKey, rhs: TableKey) -> Bool {
        (lhs.generation, lhs.number, lhs.id, lhs.table, lhs.kind.rawValue)
            < (rhs.generation, rhs.number, rhs.id, rhs.table, rhs.kind.rawValue)
    }
}

/// Where readers find the keys of the store, as `s3://bucket/prefix/`.
///
/// Manifests and position deletes contain absolute locations, so a table keeps the one that it was created with.
package struct TableLocation: Hashable, Sendable, LosslessStringConvertible {
    package let bucket: String
    /// Empty, or with a final slash.
    package let prefix: String

    /// For a store in a directory, which readers reach through the brokers.
    package static let directory = TableLocation(bucket: "apus-tables")

    package init(bucket: String, prefix: String = "") {
        self.bucket = bucket
        self.prefix = prefix.isEmpty || prefix.hasSuffix("/") ? prefix : prefix + "/"
    }

    package init?(_ text: String) {
        let parts = text.dropFirst("s3://".count).split(separator: "/", maxSplits: 1)
        guard text.hasPrefix("s3://"), let bucket = parts.first else { return nil }
        self.init(bucket: String(bucket), prefix: parts.count == 2 ? String(parts[1]) : "")
    }

    package var description: String { "s3://\(self.bucket)/\(self.prefix)" }

    package func url(of key: TableKey) -> String { self.description + key.description }

    /// The key at the end of a URL or path, in any location.
    package static func key(ofURL url: String) -> TableKey? {
        TableKey(url.split(separator: "/", omittingEmptySubsequences: false).suffix(4).joined(separator: "/"))
    }
}
