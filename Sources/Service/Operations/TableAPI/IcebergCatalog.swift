package import API
package import Broker
import Core
import Metadata
package import Networking
package import Serving
package import System
package import TableService
import Tables

/// Iceberg's REST catalog, for reading. Thread-safe.
///
/// It has one namespace and no prefix. Lists have one page, and a table comes with all its snapshots.
package struct IcebergCatalog: Sendable {
    private let tables: TableService
    private let metadata: PublishedMetadata
    private let files: TableFiles

    static let namespace = "topics"
    private static let endpoints = [
        "GET /v1/{prefix}/namespaces", "GET /v1/{prefix}/namespaces/{namespace}",
        "HEAD /v1/{prefix}/namespaces/{namespace}", "GET /v1/{prefix}/namespaces/{namespace}/tables",
        "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}",
        "HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}",
        "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}/credentials",
    ]
    /// Without a region, readers would ask AWS for that of the bucket.
    private static let region = "us-east-1"

    private struct Entry {
        let name: String
        let topic: String
        let file: TableKey
    }

    package init(
        tables: TableService, metadata: PublishedMetadata, charge: TableCharge, log: Logger, metrics: MetricRegistry
    ) {
        self.tables = tables
        self.metadata = metadata
        self.files = TableFiles(store: tables.store, charge: charge, log: log, metrics: metrics)
    }

    /// Answers an authenticated request below `/iceberg`.
    package func serve(_ exchange: HTTPExchange, as caller: Caller, in scope: CatalogScope) async {
        do throws(CatalogError) {
            switch scope {
            case .catalog(let sign):
                try await self.serveCatalog(exchange, as: caller, sign: sign)
            case .files(let table):
                guard let key = TableLocation.key(ofURL: exchange.head.path), key.table == table else {
                    throw CatalogError(403, "This key reads only the files of its own table, and lists nothing.")
                }
                guard let topic = self.metadata.current.image.topic(id: TopicID(table)) else {
                    throw CatalogError(404, "The topic of this table was deleted.")
                }
                guard caller.allows(.read, on: .topic, topic.name) else { throw Self.denial(of: caller, topic.name) }
                try await self.files.serve(key, of: topic, to: caller, on: exchange)
            }
        } catch {
            error.send(on: exchange)
        }
    }

    private func serveCatalog(
        _ exchange: HTTPExchange, as caller: Caller, sign: @Sendable (KafkaUUID) -> SignedLogin
    ) async throws(CatalogError) {
        let path: [String] = exchange.head.path.split(separator: "/").dropFirst().map {
            String(percentEncoded: $0.utf8, isQuery: false) ?? ""
        }
        let namespace = JSONValue.array([JSONValue.string(Self.namespace)])
        let empty = JSONValue.object([JSONValue.Member]())
        let isInNamespace: Bool = path.count > 2 && path.starts(with: ["v1", "namespaces"])
        let wantsKey: Bool = path.count == 6 && path[5] == "credentials"
        if isInNamespace, path.count == 5 || wantsKey, path[3] == "tables" {
            let entry = try self.entry(named: path[4], in: path[2], for: caller)
            guard exchange.head.method == "GET" else { return exchange.respond(204) }
            guard caller.allows(.read, on: .topic, entry.topic) else { throw Self.denial(of: caller, entry.topic) }
            return try await self.load(entry, with: sign(entry.file.table), onlyKey: wantsKey, on: exchange)
        }
        if isInNamespace { try Self.require(namespace: path[2]) }
        let response: JSONValue
        if path == ["v1", "config"] {
            let endpoints = JSONValue.array(Self.endpoints.map { JSONValue.string($0) })
            response = JSONValue.object(["defaults": empty, "overrides": empty, "endpoints": endpoints])
        } else if path == ["v1", "namespaces"] {
            let parent = FormFields(Array(exchange.head.query.utf8))["parent"] ?? ""
            if !parent.isEmpty { try Self.require(namespace: parent) }
            response = JSONValue.object(["namespaces": JSONValue.array(parent.isEmpty ? [namespace] : [])])
        } else if path == ["v1", "namespaces", Self.namespace] {
            response = JSONValue.object(["namespace": namespace, "properties": empty])
        } else if path == ["v1", "namespaces", Self.namespace, "tables"] {
            let visible = try self.entries().filter { caller.allows(.describe, on: .topic, $0.topic, audit: .probe) }
            let identifiers = visible.map(\.name).sorted().map { name -> JSONValue in
                JSONValue.object(["namespace": namespace, "name": JSONValue.string(name)])
            }
            response = JSONValue.object(["identifiers": JSONValue.array(identifiers)])
        } else {
            throw CatalogError(404, "There is no such path. /iceberg/v1/config lists the endpoints.")
        }
        guard exchange.head.method == "GET" else { return exchange.respond(204) }
        exchange.respond(200, headers: ["Content-Type": "application/json"], body: Array(response.text.utf8))
    }

    /// - Parameter onlyKey: whether to respond as the credentials route.
    private func load(_ entry: Entry, with key: SignedLogin, onlyKey: Bool, on exchange: HTTPExchange)
        async throws(CatalogError)
    {
        let file = entry.file
        let bytes = try await self.files.metadata(file, for: exchange)
        guard let location = Self.location(in: bytes) else {
            throw CatalogError(503, "The metadata file \(file) in the object store is damaged.")
        }
        let name = file.description.dropFirst(TableKey.folder(of: file.table).count)
        let delegation: String = exchange.head.headers["X-Iceberg-Access-Delegation"] ?? ""
        let config: JSONValue = Self.config(key, of: entry, delegation: delegation, baseURL: exchange.baseURL)
        // The bucket of a table in a directory is invented, and may be a stranger's.
        let isDirect: Bool = delegation == "none" && location.hasPrefix("\(self.tables.store.name)/")
        var writer = JSONWriter()
        writer.beginObject()
        if onlyKey {
            writer.key("storage-credentials")
            writer.value(JSONValue.array([JSONValue.object(["prefix": JSONValue.string(location), "config": config])]))
        } else {
            writer.key("metadata-location")
            writer.string("\(location)/\(name)")
            writer.key("metadata")
            writer.raw(bytes)
            writer.key("config")
            writer.value(isDirect ? JSONValue.object([JSONValue.Member]()) : config)
        }
        writer.endObject()
        // `respond` would claim the memory a second time.
        exchange.begin(200, headers: ["Content-Type": "application/json"], length: writer.bytes.count)
        exchange.write(writer.bytes) { _ in exchange.end() }
    }

    /// What leads a reader through this broker to the files.
    private static func config(_ key: SignedLogin, of entry: Entry, delegation: String, baseURL: String) -> JSONValue {
        let pairs: KeyValuePairs<String, String> = [
            // ClickHouse needs the final slash.
            "s3.endpoint": "\(baseURL)/iceberg/s3/", "s3.path-style-access": "true",
            "s3.access-key-id": "APUS", "s3.secret-access-key": key.secret, "s3.session-token": key.claims,
            "s3.session-token-expires-at-ms": "\(key.expiry.rawValue)",
            "s3.region": Self.region, "client.region": Self.region,
        ]
        var members: [JSONValue.Member] = pairs.map { JSONValue.Member(name: $0.key, value: .string($0.value)) }
        // Iceberg 1.8 for Java would call the route at once and without its password, so a reader has to ask for it.
        if delegation.split(separator: ",").contains(where: { String($0).trimmed == "vended-credentials" }) {
            let route = "\(baseURL)/iceberg/v1/namespaces/\(Self.namespace)/tables/\(entry.name)/credentials"
            members.append(JSONValue.Member(name: "client.refresh-credentials-endpoint", value: .string(route)))
        }
        return JSONValue.object(members)
    }

    /// Nil if the metadata is damaged.
    private static func location(in metadata: [UInt8]) -> String? {
        do {
            return try JSONValue(deep: metadata)["location"]?.string
        } catch {
            return nil
        }
    }

    private func entries() throws(CatalogError) -> [Entry] {
        guard self.tables.isInformed else {
            throw CatalogError(503, "This broker has not reached the coordinator of tables yet. Try again later.")
        }
        let image = self.metadata.current.image
        return self.tables.summaries.values.compactMap { summary -> Entry? in
            guard let topic = image.topic(id: summary.topic) else { return nil }
            return Entry(name: TableConfig.tableName(ofTopic: topic.name), topic: topic.name, file: summary.metadata)
        }
    }

    /// A hidden table looks like a missing one. The name of a missing one does not tell which topic's ACLs would apply.
    ///
    /// Spark looks for `topics.orders.files` in another namespace, and tries `topics.orders` only after this error.
    private func entry(named name: String, in namespace: String, for caller: Caller) throws(CatalogError) -> Entry {
        guard namespace == Self.namespace else {
            throw CatalogError(404, type: "NoSuchTableException", "All tables are in '\(Self.namespace)'.")
        }
        let entries = try self.entries()
        // Trino asks for names in small letters. Only a table that is off can differ from another in case alone.
        let alike: [Entry] = entries.filter { $0.name.lowercased() == name.lowercased() }
        let found: Entry? = alike.count == 1 ? alike[0] : alike.first { $0.name == name }
        guard let entry = found, caller.allows(.describe, on: .topic, entry.topic) else {
            throw CatalogError(
                404, type: "NoSuchTableException",
                "Table '\(name.excerpt)' does not exist, or \(caller.principal) may not describe its topic. "
                    + "A topic needs apus.table, and the dots in its name become underscores.")
        }
        return entry
    }

    private static func require(namespace: String) throws(CatalogError) {
        guard namespace == Self.namespace else {
            throw CatalogError(404, type: "NoSuchNamespaceException", "The only namespace is '\(Self.namespace)'.")
        }
    }

    private static func denial(of caller: Caller, _ topic: String) -> CatalogError {
        CatalogError(403, "\(caller.principal) needs Read on topic '\(topic)'.")
    }
}
