public import Foundation

/// One folder whose messages are generated: its schema files, and the Swift files that follow from them.
public struct GeneratedTarget: Sendable {
    /// The folder of the target, which holds `Schemas` and `Generated`.
    public var folder: URL
    package var catalog: Catalog

    /// The file that spans all messages of the target.
    package enum Catalog: Sendable {
        case apiTable
        case metadataRecords
        /// The codecs of Apus's own values. Such a folder has no messages of Kafka.
        case codecs
    }

    /// The folders in `Sources` that have a `Schemas/Values.schema`.
    private static let withCodecs = [
        "Base/Wire/KafkaPrimitives", "Cluster/Inspection/Alerts", "Cluster/Metadata/BrokerReports",
        "Cluster/Metadata/ClientMetrics",
        "Cluster/Metadata/ClusterMetadata", "Cluster/Inspection", "Cluster/Metadata/Liveness",
        "Cluster/Metadata/LossReports", "Cluster/Mirroring",
        "Cluster/Schemas/SchemaRegistry", "Cluster/Coordination/Shares", "Cluster/Tables",
        "Cluster/Replication/Tiering", "Service/Operations/Inspector",
    ]

    /// The folders of the package at `root`.
    public static func all(packageAt root: URL) -> [GeneratedTarget] {
        let sources = root.appending(path: "Sources/Base/Messages")
        return [
            GeneratedTarget(folder: sources.appending(path: "KafkaProtocol"), catalog: .apiTable),
            GeneratedTarget(folder: sources.appending(path: "KafkaStoredMessages"), catalog: .metadataRecords),
        ] + Self.withCodecs.map { GeneratedTarget(folder: root.appending(path: "Sources/\($0)"), catalog: .codecs) }
    }

    /// All messages of the folder's schemas with the subfolder each stands in, in order of their paths.
    package func messages() throws -> [(folder: String, message: MessageDefinition)] {
        guard self.catalog != .codecs else { return [] }
        let schemas = self.folder.appending(path: "Schemas")
        return try Self.files(below: schemas).flatMap { path in
            guard path.hasSuffix(".schema") else { throw SchemaError("\(path) is not a schema") }
            let text = try String(contentsOf: schemas.appending(path: path), encoding: .utf8)
            let folder = path.split(separator: "/").dropLast().joined(separator: "/")
            do {
                return try SchemaParser.messages(in: text).map { (folder, self.prepared($0)) }
            } catch {
                throw SchemaError("\(path): \(error)", line: 0)
            }
        }
    }

    /// Nil if the target has no such schema.
    private func valueSchema() throws -> ValueSchema? {
        let path = self.folder.appending(path: "Schemas/Values.schema").path
        guard let bytes = FileManager.default.contents(atPath: path) else { return nil }
        do {
            return try ValueSchema(String(decoding: bytes, as: UTF8.self))
        } catch {
            throw SchemaError("\(path): \(error)")
        }
    }

    /// Stored messages are equatable, because replay compares them.
    private func prepared(_ message: MessageDefinition) -> MessageDefinition {
        var message = message
        if self.catalog == .metadataRecords { message.isEquatable = true }
        return message
    }

    /// The generated files by their path below `Generated`.
    public func render() throws -> [String: String] {
        let messages = try self.messages()
        var files: [String: String] = [:]
        for (folder, message) in messages {
            let path = (folder.isEmpty ? "" : folder + "/") + message.name + ".swift"
            files[path] = MessageRenderer(try MessageLayout(message)).source()
        }
        switch self.catalog {
        case .apiTable:
            files["APITable+Rows.swift"] = CatalogRenderer.apiTable(messages.map(\.message))
            files["KafkaResponse+Fields.swift"] = ResponseRenderer.source(
                try messages.map { try MessageLayout($0.message) })
        case .metadataRecords:
            files["Metadata/MetadataRecord.swift"] = CatalogRenderer.metadataRecords(messages.map(\.message))
            files["StoredMessages.swift"] = CatalogRenderer.storedMessages(messages.map(\.message))
        case .codecs:
            files["\(self.folder.lastPathComponent)Codecs.swift"] = try self.valueSchema()?.source
        }
        return files
    }

    /// The paths in `Generated` whose content differs from the generated code, sorted.
    public func differences() throws -> [String] {
        let rendered = try self.render()
        let generated = self.folder.appending(path: "Generated")
        let present = try Self.files(below: generated)
        let differing = try rendered.filter { path, text in
            guard present.contains(path) else { return true }
            return try Data(contentsOf: generated.appending(path: path)) != Data(text.utf8)
        }
        return (differing.keys + present.filter { rendered[$0] == nil }).sorted()
    }

    /// Makes the `Generated` folder what the schemas say; returns the paths that changed.
    public func write() throws -> [String] {
        let rendered = try self.render()
        let generated = self.folder.appending(path: "Generated")
        let changed = try self.differences()
        for path in changed {
            let file = generated.appending(path: path)
            if let text = rendered[path] {
                try FileManager.default.createDirectory(
                    at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
                try Data(text.utf8).write(to: file)
            } else {
                try FileManager.default.removeItem(at: file)
            }
        }
        return changed
    }

    static func files(below folder: URL) throws -> [String] {
        guard FileManager.default.fileExists(atPath: folder.path) else { return [] }
        return try FileManager.default.subpathsOfDirectory(atPath: folder.path)
            .filter { $0.hasSuffix(".swift") || $0.hasSuffix(".schema") }.sorted()
    }
}

extension GeneratedTarget {
    /// The file with the schemas that later changes must be compatible with.
    private var baseline: URL { self.folder.appending(path: "Schemas/promised.baseline") }

    /// The changes that are incompatible with the baseline; empty if there is no baseline yet.
    public func brokenPromises() throws -> [String] {
        guard FileManager.default.fileExists(atPath: self.baseline.path) else { return [] }
        let text = try String(contentsOf: self.baseline, encoding: .utf8)
        if let schema = try self.valueSchema() { return schema.problems(since: try ValueSchema(text)) }
        let promised = try SchemaParser.messages(in: text)
        return SchemaEvolution(from: promised, to: try self.messages().map(\.message)).problems
    }

    /// Makes the schemas as they are the baseline; returns whether it changed.
    public func promise() throws -> Bool {
        let schemas = self.folder.appending(path: "Schemas")
        var text =
            "# What has been promised. `swift run generate-messages --promise` writes it; see Generator/README.md.\n"
        for path in try Self.files(below: schemas) {
            text += "\n" + (try String(contentsOf: schemas.appending(path: path), encoding: .utf8))
        }
        let before = FileManager.default.contents(atPath: self.baseline.path)
        try Data(text.utf8).write(to: self.baseline)
        return before != Data(text.utf8)
    }
}
