package import Core
import Wire

/// The content of a metadata file, with one branch and no sort order.
///
/// Source: Iceberg table spec, "Table Metadata", for format version 2.
package struct TableMetadata: Hashable, Sendable {
    package let id: KafkaUUID
    package let location: TableLocation
    package var properties: [String: String] = [:]
    /// The last one is current.
    package private(set) var schemas: [TableSchema] = []
    /// The index of a spec is its id.
    package private(set) var specs: [PartitionSpec] = []
    /// The last one is current.
    package private(set) var snapshots: [TableSnapshot] = []
    package private(set) var lastColumnID: Int32 = 0
    /// Milliseconds since 1970.
    package private(set) var updatedMs: Int64 = 0
    private var specIndex = 0

    /// Specs are never dropped, and each needs a manifest of its own. A table with this many adds no other.
    private static let specCountMax = 100

    /// Creates a table without partitions and snapshots.
    package init(
        id: KafkaUUID, location: TableLocation, fields: [ColumnField], timestampMs: Int64, schemaID: Int32 = 0
    ) {
        self.id = id
        self.location = location
        self.schemas = [TableSchema(id: schemaID, fields: fields)]
        self.specs = [.unpartitioned]
        self.updatedMs = max(0, timestampMs)
        self.lastColumnID = self.schema.types.keys.max() ?? 0
    }

    package var schema: TableSchema { self.schemas[self.schemas.count - 1] }

    /// The spec for new files.
    package var spec: PartitionSpec { self.specs[self.specIndex] }

    /// Of the table's folder, without a final slash.
    var url: String { "\(self.location)\(TableKey.root)\(self.id.hyphenated)" }

    package var currentSnapshot: TableSnapshot? { self.snapshots.last }

    package var lastSequenceNumber: Int64 { self.currentSnapshot?.sequenceNumber ?? 0 }

    private var lastPartitionID: Int32 { self.specs.flatMap(\.fields).map(\.id).max() ?? 999 }

    /// Makes these columns and terms current. A term that has a `problem` is left out.
    ///
    /// - Parameter fields: all earlier columns, with equal or wider types, and any new ones.
    package mutating func evolve(fields: [ColumnField], terms: [PartitionTerm]) {
        if fields != self.schema.fields {
            self.schemas.append(TableSchema(id: self.schema.id + 1, fields: fields))
            self.lastColumnID = max(self.lastColumnID, self.schema.types.keys.max() ?? 0)
        }
        let known = self.specs.flatMap(\.fields)
        var lastID = self.lastPartitionID
        var wanted: [PartitionSpec.Field] = []
        for term in terms {
            guard let source = PartitionTerm.field(at: term.column, in: fields),
                term.transform.resultType(of: source.type) != nil
            else { continue }
            if let field = known.first(where: { $0.sourceID == source.id && $0.transform == term.transform }) {
                wanted.append(field)
                continue
            }
            lastID += 1
            // The id keeps the name apart from those of columns and of other partition fields.
            let column: String = source.name.filter { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
            let name = "\(term.transform.name)_\(column.prefix(64))_\(lastID)"
            wanted.append(PartitionSpec.Field(sourceID: source.id, id: lastID, name: name, transform: term.transform))
        }
        if let index = self.specs.firstIndex(where: { $0.fields == wanted }) {
            self.specIndex = index
        } else if self.specs.count < Self.specCountMax {
            self.specIndex = self.specs.count
            self.specs.append(PartitionSpec(id: Int32(self.specIndex), fields: wanted))
        }
    }

    /// Why the spec differs from the terms of the last `evolve`; nil if it has all of them.
    package func problem(with terms: [PartitionTerm]) -> String? {
        let fields = self.schema.fields
        let usable = terms.filter { $0.problem(in: fields) == nil }
        let isCurrent = usable.elementsEqual(self.spec.fields) { term, field in
            term.transform == field.transform && PartitionTerm.field(at: term.column, in: fields)?.id == field.sourceID
        }
        if isCurrent { return terms.compactMap { $0.problem(in: fields) }.first }
        return "the table keeps its partitioning, because it has had \(Self.specCountMax) different ones; "
            + "set apus.table.partition.by to one of those"
    }

    /// Makes a snapshot current. Its time is raised if the clock has gone back, because readers check the order.
    package mutating func add(_ snapshot: TableSnapshot) {
        precondition(self.canAdd(snapshot))
        var snapshot = snapshot
        snapshot.timestampMs = max(snapshot.timestampMs, self.updatedMs)
        self.updatedMs = snapshot.timestampMs
        self.snapshots.append(snapshot)
    }

    /// Removes the oldest snapshots until both limits hold, but never the current one. Unused schemas are removed too.
    ///
    /// - Parameter bytesMax: for `encoded`.
    package mutating func expire(keeping count: Int, bytesMax: Int = .max) {
        self.snapshots = Array(self.snapshots.suffix(max(count, 1)))
        var size = bytesMax == .max ? 0 : self.encoded.count
        while true {
            let used = Set(self.snapshots.map(\.schemaID) + [self.schema.id])
            for schema in self.schemas where !used.contains(schema.id) { size -= schema.json.text.utf8.count + 1 }
            self.schemas.removeAll { !used.contains($0.id) }
            guard self.snapshots.count > 1, size > bytesMax else { return }
            let snapshot = self.snapshots.removeFirst()
            for json in [snapshot.json(in: self.location), snapshot.logEntry] { size -= json.text.utf8.count + 1 }
        }
    }

    /// Throws unless a manifest of this table can list the file.
    package func check(_ file: TableFile) throws(IcebergError) {
        try self.check(file, layout: self.layout(of: file).layout)
    }

    func check(_ file: TableFile, layout: TableFileLayout) throws(IcebergError) {
        guard file.partition.fits(layout.types) else {
            throw IcebergError(code: .damaged, message: "the partition values of \(file.key) do not match their spec")
        }
        let counts: ClosedRange<Int64> = 0...Int64(UInt32.max)
        guard file.key.kind.isParquet, file.key.table == self.id, (file.referencedFile ?? file.key).table == self.id,
            counts.contains(file.rowCount), counts.contains(file.byteCount),
            file.statistics.count <= TableFile.statisticsCountMax
        else {
            throw IcebergError(
                code: .damaged, message: "\(file.key) is not a valid file of table \(self.id.hyphenated)")
        }
    }

    func layout(of file: TableFile) throws(IcebergError) -> (spec: PartitionSpec, layout: TableFileLayout) {
        guard let spec = self.specs.first(where: { $0.id == file.partition.specID }) else {
            throw IcebergError(code: .damaged, message: "the table does not have the partition spec of \(file.key)")
        }
        let sources = self.schema.types
        var layout = TableFileLayout(specID: spec.id, types: [])
        for field in spec.fields {
            guard let source = sources[field.sourceID], let type = field.transform.resultType(of: source) else {
                throw IcebergError(invalid: "source-id")
            }
            layout.types.append(type)
        }
        return (spec, layout)
    }

    private func canAdd(_ snapshot: TableSnapshot) -> Bool {
        guard snapshot.id > 0, snapshot.id.isExactCount, snapshot.sequenceNumber > self.lastSequenceNumber,
            snapshot.manifestList.table == self.id, self.schemas.contains(where: { $0.id == snapshot.schemaID })
        else { return false }
        return !self.snapshots.contains { $0.id == snapshot.id }
    }
}

// MARK: JSON

extension TableMetadata {
    /// The last property, which ends the file. A changed digit is still JSON, and could repeat or hide rows.
    private static let checksumName = "apus.checksum"
    /// Eight hexadecimal digits, a quote and two braces.
    private static let endSize = 11

    /// Replaces the end of a file by one with the CRC-32C of all bytes before it.
    private static func withChecksum(_ file: [UInt8]) -> [UInt8] {
        let front = Array(file.dropLast(Self.endSize))
        let checksum: UInt32 = front.withUnsafeBytes { CRC32C.checksum(of: $0) }
        let end: String = Int64(checksum).padded(to: 8, radix: 16) + "\"}}"
        return front + Array(end.utf8)
    }

    /// Reads a metadata file that Apus has written.
    package init(encoded: ByteSlice) throws(IcebergError) {
        let bytes = encoded.array
        guard Self.withChecksum(bytes) == bytes else { throw IcebergError(invalid: Self.checksumName) }
        let json = try JSONValue(deep: bytes)
        guard try json.long(at: "format-version") == 2 else { throw IcebergError(invalid: "format-version") }
        guard let id = KafkaUUID(hyphenated: try json.text(at: "table-uuid")) else {
            throw IcebergError(invalid: "table-uuid")
        }
        let url = try json.text(at: "location")
        let folder = TableKey.root + id.hyphenated
        guard url.hasSuffix(folder), let location = TableLocation(String(url.dropLast(folder.count))) else {
            throw IcebergError(invalid: "location")
        }
        self.id = id
        self.location = location
        self.properties = try json.texts(at: "properties")
        self.properties[Self.checksumName] = nil
        self.lastColumnID = try json.id(at: "last-column-id")
        self.updatedMs = try json.long(at: "last-updated-ms")
        self.specIndex = Int(try json.id(at: "default-spec-id"))
        for schema in try json.elements(at: "schemas") { self.schemas.append(try TableSchema(json: schema)) }
        guard try json.id(at: "current-schema-id") == self.schemas.last?.id else {
            throw IcebergError(invalid: "current-schema-id")
        }
        for spec in try json.elements(at: "partition-specs") { self.specs.append(try PartitionSpec(json: spec)) }
        guard self.specIndex < self.specs.count, self.specs[0] == .unpartitioned,
            self.specs.enumerated().allSatisfy({ $0.offset == Int($0.element.id) })
        else { throw IcebergError(invalid: "partition-specs") }
        for element in try json.elements(at: "snapshots") {
            let snapshot = try TableSnapshot(json: element)
            guard self.canAdd(snapshot) else { throw IcebergError(invalid: "snapshots") }
            self.snapshots.append(snapshot)
        }
        let currentID: Int64 = self.currentSnapshot?.id ?? -1
        guard json["current-snapshot-id"]?.integer == currentID else {
            throw IcebergError(invalid: "current-snapshot-id")
        }
    }

    /// The metadata file. Equal values have equal bytes.
    package var encoded: ByteSlice {
        let currentID = JSONValue.integer(self.currentSnapshot?.id ?? -1)
        let branch = JSONValue.object(["snapshot-id": currentID, "type": .string("branch")])
        let refs: [JSONValue.Member] = self.snapshots.isEmpty ? [] : [JSONValue.Member(name: "main", value: branch)]
        let unsorted = JSONValue.object(["order-id": .integer(0), "fields": .array([])])
        let snapshots: [JSONValue] = self.snapshots.map { $0.json(in: self.location) }
        let log: [JSONValue] = self.snapshots.map(\.logEntry)
        let schemas: [JSONValue] = self.schemas.map(\.json)
        let specs: [JSONValue] = self.specs.map(\.json)
        var properties = JSONValue.members(of: self.properties)
        properties.append(JSONValue.Member(name: Self.checksumName, value: .string("00000000")))
        let members: KeyValuePairs<String, JSONValue> = [
            "format-version": .integer(2), "table-uuid": .string(self.id.hyphenated), "location": .string(self.url),
            "last-sequence-number": .integer(self.lastSequenceNumber), "last-updated-ms": .integer(self.updatedMs),
            "last-column-id": .id(self.lastColumnID), "last-partition-id": .id(self.lastPartitionID),
            "current-schema-id": .id(self.schema.id), "schemas": .array(schemas),
            "default-spec-id": .id(self.spec.id), "partition-specs": .array(specs),
            "default-sort-order-id": .integer(0), "sort-orders": .array([unsorted]),
            "current-snapshot-id": currentID, "refs": .object(refs),
            "snapshots": .array(snapshots), "snapshot-log": .array(log), "metadata-log": .array([]),
            "properties": .object(properties),
        ]
        return ByteSlice(Self.withChecksum(Array(JSONValue.object(members).text.utf8)))
    }
}
