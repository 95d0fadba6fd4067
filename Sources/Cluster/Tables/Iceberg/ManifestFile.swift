package import Core
import Wire

/// A file in a manifest.
package struct ManifestEntry: Hashable, Sendable {
    package var status: Status
    /// The snapshot that added the file, or that deleted it.
    package var snapshotID: Int64
    /// The age of the content. Position deletes apply to data files whose number is not higher than theirs.
    package var sequenceNumber: Int64
    /// That of the snapshot that added the file.
    package var fileSequenceNumber: Int64
    package var file: TableFile

    package enum Status: Int64, Hashable, Sendable {
        case existing = 0
        case added = 1
        case deleted = 2
    }

    package init(status: Status, snapshotID: Int64, sequenceNumber: Int64, fileSequenceNumber: Int64, file: TableFile) {
        self.status = status
        self.snapshotID = snapshotID
        self.sequenceNumber = sequenceNumber
        self.fileSequenceNumber = fileSequenceNumber
        self.file = file
    }
}

/// What a manifest list says about a manifest.
package struct ManifestFile: Hashable, Sendable {
    package let key: TableKey
    package let byteCount: Int64
    package let specID: Int32
    /// Whether it lists position deletes instead of data files.
    package let hasDeletes: Bool
    /// That of the snapshot that added the manifest.
    package let sequenceNumber: Int64
    /// The lowest of its live entries.
    package let sequenceNumberMin: Int64
    package let snapshotID: Int64
    /// Both are in the order added, existing, deleted.
    var fileCounts: [Int64] = []
    var rowCounts: [Int64] = []
    var ranges: [ValueRange] = []

    /// The values of one partition field, by which readers skip the manifest.
    struct ValueRange: Hashable, Sendable {
        var hasNull: Bool
        var lower: [UInt8]?
        var upper: [UInt8]?
    }

    /// The entries that are not deleted.
    package var liveFileCount: Int64 { self.fileCounts[0] + self.fileCounts[1] }

    /// Encodes a manifest.
    ///
    /// - Parameter entries: at least one, all of the same spec and kind.
    /// - Throws: if a file occurs twice, or does not pass `TableMetadata.check`.
    package static func write(
        _ entries: [ManifestEntry], key: TableKey, snapshotID: Int64, sequenceNumber: Int64, table: TableMetadata
    ) throws(IcebergError) -> (manifest: ManifestFile, bytes: ByteSlice) {
        precondition(key.kind == .manifest && key.table == table.id && !entries.isEmpty)
        let first = entries[0].file
        let (spec, layout) = try table.layout(of: first)
        let types = table.schema.types
        var keys: Set<TableKey> = []
        var writer = ByteWriter()
        for entry in entries {
            precondition(entry.file.key.kind == first.key.kind && entry.file.partition.specID == spec.id)
            try table.check(entry.file, layout: layout)
            guard keys.insert(entry.file.key).inserted else {
                throw IcebergError(code: .damaged, message: "\(entry.file.key) would be in the table twice")
            }
            writer.writeVarlong(entry.status.rawValue)
            for number in [entry.snapshotID, entry.sequenceNumber, entry.fileSequenceNumber] {
                precondition(number.isExactCount)
                writer.writeAvroBranch(isPresent: true)
                writer.writeVarlong(number)
            }
            let file = Self.withoutNarrowBounds(entry.file, types: types)
            layout.write(file, location: table.location.description, to: &writer)
        }
        let hasDeletes = first.key.kind == .deletes
        let header: [String: String] = [
            "avro.schema": ManifestSchemas.entry(spec: spec, types: layout.types), "avro.codec": "null",
            "schema": table.schema.json.text, "schema-id": "\(table.schema.id)", "format-version": "2",
            "partition-spec": spec.fieldsJSON.text, "partition-spec-id": "\(spec.id)",
            "content": hasDeletes ? "deletes" : "data", "apus.layout": layout.text,
        ]
        let bytes = AvroContainer(header: header, count: entries.count, records: writer.finish()).encoded
        let oldest = entries.filter { $0.status != .deleted }.map(\.sequenceNumber).min()
        var manifest = ManifestFile(
            key: key, byteCount: Int64(bytes.count), specID: spec.id, hasDeletes: hasDeletes,
            sequenceNumber: sequenceNumber, sequenceNumberMin: oldest ?? sequenceNumber, snapshotID: snapshotID)
        for status in [ManifestEntry.Status.added, .existing, .deleted] {
            let counts = entries.filter { $0.status == status }.map(\.file.rowCount)
            manifest.fileCounts.append(Int64(counts.count))
            manifest.rowCounts.append(counts.reduce(0, +))
        }
        for (index, type) in layout.types.enumerated() {
            manifest.ranges.append(Self.range(of: entries.map { $0.file.partition.values[index] }, type: type))
        }
        return (manifest, bytes)
    }

    /// Reads a manifest that `write` has encoded.
    package static func entries(in bytes: ByteSlice) throws(IcebergError) -> [ManifestEntry] {
        let container = try AvroContainer.read(bytes)
        let layout = try TableFileLayout.parse(container.header["apus.layout"] ?? "")
        var reader = AvroReader(container.records)
        var entries: [ManifestEntry] = []
        while !reader.isAtEnd {
            guard let status = ManifestEntry.Status(rawValue: try reader.long()) else { throw AvroReader.damaged }
            var numbers: [Int64] = []
            for _ in 0..<3 {
                try reader.expect(1)
                numbers.append(try reader.count())
            }
            entries.append(
                ManifestEntry(
                    status: status, snapshotID: numbers[0], sequenceNumber: numbers[1], fileSequenceNumber: numbers[2],
                    file: try layout.read(from: &reader)))
        }
        guard entries.count == container.count else { throw AvroReader.damaged }
        return entries
    }

    /// Encodes the manifest list of a snapshot. It may be empty.
    package static func writeList(
        _ manifests: [ManifestFile], of snapshot: TableSnapshot, location: TableLocation
    ) -> ByteSlice {
        precondition(Set(manifests.map(\.key)).count == manifests.count, "readers would repeat rows")
        var writer = ByteWriter()
        for manifest in manifests {
            writer.writeAvroString(location.url(of: manifest.key))
            let numbers: [Int64] = [
                manifest.byteCount, Int64(manifest.specID), manifest.hasDeletes ? 1 : 0, manifest.sequenceNumber,
                manifest.sequenceNumberMin, manifest.snapshotID,
            ]
            for number in numbers + manifest.fileCounts + manifest.rowCounts { writer.writeVarlong(number) }
            writer.writeAvroBranch(isPresent: true)
            writer.writeAvroArray(manifest.ranges) { writer, range in
                writer.writeBoolean(range.hasNull)
                for bound in [range.lower, range.upper] {
                    writer.writeAvroBranch(isPresent: bound != nil)
                    if let bound { writer.writeAvroBytes(bound) }
                }
            }
        }
        let header: [String: String] = [
            "avro.schema": ManifestSchemas.list, "avro.codec": "null", "format-version": "2",
            "snapshot-id": "\(snapshot.id)", "sequence-number": "\(snapshot.sequenceNumber)",
            "parent-snapshot-id": snapshot.parentID?.description ?? "null",
        ]
        return AvroContainer(header: header, count: manifests.count, records: writer.finish()).encoded
    }

    /// Reads a manifest list that `writeList` has encoded.
    package static func list(in bytes: ByteSlice) throws(IcebergError) -> [ManifestFile] {
        let container = try AvroContainer.read(bytes)
        var reader = AvroReader(container.records)
        var manifests: [ManifestFile] = []
        while !reader.isAtEnd {
            var manifest = try ManifestFile(
                key: reader.key(of: .manifest), byteCount: reader.count(), specID: reader.int(),
                hasDeletes: reader.long() == 1, sequenceNumber: reader.count(), sequenceNumberMin: reader.count(),
                snapshotID: reader.count())
            for _ in 0..<3 { manifest.fileCounts.append(try reader.count()) }
            for _ in 0..<3 { manifest.rowCounts.append(try reader.count()) }
            try reader.expect(1)
            try reader.array { reader throws(IcebergError) in
                var range = ValueRange(hasNull: try reader.boolean())
                if try reader.isPresent() { range.lower = try reader.bytes() }
                if try reader.isPresent() { range.upper = try reader.bytes() }
                manifest.ranges.append(range)
            }
            manifests.append(manifest)
        }
        guard Set(manifests.map(\.key)).count == container.count, manifests.count == container.count else {
            throw AvroReader.damaged
        }
        return manifests
    }

    /// The bounds of a column that has been widened since do not match the schema in the manifest's header.
    private static func withoutNarrowBounds(_ file: TableFile, types: [Int32: ColumnType]) -> TableFile {
        var file = file
        for (index, column) in file.statistics.enumerated() {
            guard let type = types[column.fieldID], type == .long || type == .double else { continue }
            if column.lowerBound?.count == 4 { file.statistics[index].lowerBound = nil }
            if column.upperBound?.count == 4 { file.statistics[index].upperBound = nil }
        }
        return file
    }

    private static func range(of values: [ColumnValue?], type: ColumnType) -> ValueRange {
        func isLower(_ left: ColumnValue, _ right: ColumnValue) -> Bool {
            switch (left, right) {
            case (.long(let left), .long(let right)): left < right
            case (.decimal(let left), .decimal(let right)): left < right
            default: left.serialized.lexicographicallyPrecedes(right.serialized)
            }
        }
        func serialized(_ value: ColumnValue) -> [UInt8] {
            type == .int || type == .date ? Array(value.serialized.prefix(4)) : value.serialized
        }
        let present = values.compactMap { $0 }
        return ValueRange(
            hasNull: present.count < values.count, lower: present.min(by: isLower).map(serialized),
            upper: present.max(by: isLower).map(serialized))
    }
}
