import Core
import Testing
import Wire

@testable import Tables

struct TableMetadataTests {
    private let id = KafkaUUID(high: 1, low: 2)
    private let fields = [
        ColumnField(id: 1, name: "time", type: .timestamptz, isRequired: true),
        ColumnField(id: 2, name: "count", type: .int),
        ColumnField(id: 3, name: "price", type: .decimal(precision: 9, scale: 2)),
        ColumnField(id: 4, name: "a \"b\"", type: .string),
    ]

    private func table() throws -> TableMetadata {
        let location = TableLocation(bucket: "lake", prefix: "tables/a")
        var table = TableMetadata(id: self.id, location: location, fields: self.fields, timestampMs: 5)
        table.evolve(fields: self.fields, terms: try PartitionTerm.parse("day(time), count, price, a \"b\""))
        return table
    }

    private func key(_ kind: TableKey.Kind, _ number: Int64 = 0) -> TableKey {
        TableKey(table: self.id, kind: kind, generation: 3, number: number, id: KafkaUUID(high: .max, low: 4))
    }

    private func file(_ kind: TableKey.Kind = .rows, day: Int32 = 1) -> TableFile {
        let column = ColumnStatistics(
            fieldID: 2, byteCount: 9, valueCount: 7, nullCount: 1, nanCount: nil, lowerBound: [254, 255, 255, 255],
            upperBound: [0, 1, 0, 0])
        return TableFile(
            key: self.key(kind, Int64(day.magnitude)),
            partition: TablePartition(specID: 1, values: [.int(day), nil, .decimal(-129), .bytes([97])]),
            rowCount: 7, byteCount: 100, statistics: [column], splitOffsets: [4, 50],
            referencedFile: kind == .deletes ? self.key(.rows) : nil)
    }

    private func entry(_ file: TableFile) -> ManifestEntry {
        ManifestEntry(status: .existing, snapshotID: 8, sequenceNumber: 2, fileSequenceNumber: 3, file: file)
    }

    private func write(_ files: [TableFile], _ table: TableMetadata) throws -> (
        manifest: ManifestFile, bytes: ByteSlice
    ) {
        let entries = files.map { self.entry($0) }
        return try ManifestFile.write(entries, key: self.key(.manifest), snapshotID: 9, sequenceNumber: 4, table: table)
    }

    private func snapshot(_ number: Int64, schemaID: Int32 = 0) -> TableSnapshot {
        TableSnapshot(
            id: TableSnapshot.id(from: UInt64.max - UInt64(number)), parentID: number == 1 ? nil : 7,
            sequenceNumber: number, timestampMs: 10, manifestList: self.key(.manifestList, number), schemaID: schemaID,
            operation: .append, summary: ["positions": "0:5"])
    }

    @Test("only the keys that Apus writes are recognized") func keys() {
        let folder = "tables/00000000-0000-0001-0000-000000000002/"
        let name = "0000000007-0000000003-ffffffff-ffff-ffff-0000-000000000004.deletes.parquet"
        #expect(TableKey("\(folder)data/\(name)") == self.key(.deletes, 7))
        for key in ["", folder, "\(folder)metadata/\(name)", "\(folder)../data/\(name)", "\(folder)data/\(name)/"] {
            #expect(TableKey(key) == nil)
        }
    }

    @Test("a file keeps its partition values on the way to the coordinator") func wire() throws {
        let file = self.file(.deletes, day: -1)
        let bytes = file.encoded
        #expect(try TableFile(encoded: bytes) == file)
        let bounds: ClosedRange<Int64> = -2...256
        #expect(file.longBounds(of: 2) == bounds)
        for count in 0..<bytes.count {
            #expect(throws: IcebergError.self) { try TableFile(encoded: bytes[0..<count]) }
        }
    }

    @Test("manifests and their lists are read as they were written") func manifests() throws {
        let table = try self.table()
        for kind in [TableKey.Kind.rows, .deletes] {
            let files = [self.file(kind, day: 256), self.file(kind, day: -2), self.file(kind, day: 3)]
            let (manifest, bytes) = try self.write(files, table)
            let entries = try ManifestFile.entries(in: bytes)
            #expect(entries == files.map { self.entry($0) })
            let list = ManifestFile.writeList([manifest], of: self.snapshot(1), location: table.location)
            #expect(try ManifestFile.list(in: list) == [manifest])
            // The days have no null, and four bytes for each of the bounds -2 and 256.
            #expect(String(hexadecimalOf: list.array).contains("000208feffffff020800010000"))
        }
        let empty = ManifestFile.writeList([], of: self.snapshot(1), location: table.location)
        #expect(try ManifestFile.list(in: empty).isEmpty)
    }

    @Test("a manifest with a changed or missing end is refused") func damage() throws {
        let bytes = try self.write([self.file()], self.table()).bytes
        // This covers the block, so one prefix is a valid Avro file without entries.
        for index in (bytes.count - 300)..<bytes.count {
            var changed = bytes.array
            changed[index] ^= 2
            for damaged in [ByteSlice(changed), bytes[0..<index]] {
                #expect(throws: IcebergError.self) { try ManifestFile.entries(in: damaged) }
            }
        }
    }

    @Test("a file is refused twice in a manifest, of another table, or without its partition") func refusals() throws {
        let table = try self.table()
        #expect(throws: IcebergError.self) { try self.write([self.file(), self.file()], table) }
        var files = [self.file(), self.file(), self.file()]
        files[0].key.table = .zero
        files[1].partition.specID = 2
        files[2].partition = TablePartition(specID: 1, values: [])
        for file in files { #expect(throws: IcebergError.self) { try table.check(file) } }
    }

    @Test("old files keep their partition and lose their narrow bounds when columns widen") func widening() throws {
        var table = try self.table()
        var fields = self.fields
        fields[1].type = .long
        fields[2].type = .decimal(precision: 38, scale: 2)
        table.evolve(fields: fields, terms: [])
        var file = self.file()
        let entries = try ManifestFile.entries(in: self.write([file], table).bytes)
        file.statistics[0].lowerBound = nil
        file.statistics[0].upperBound = nil
        #expect(entries == [self.entry(file)])
    }

    @Test("a term applies once its column exists, and specs and their ids are used again") func specs() throws {
        var table = try self.table()
        let terms = try PartitionTerm.parse("bucket(4, s.b), day(time), hour(count)")
        let wider =
            self.fields + [ColumnField(id: 5, name: "s", type: .structure([ColumnField(id: 6, name: "b", type: .int)]))]
        table.evolve(fields: self.fields, terms: terms)
        let daily = table.spec
        table.evolve(fields: wider, terms: terms)
        #expect(table.spec.fields.map { $0.name } == ["bucket_b_1004", "day_time_1000"])
        #expect(terms.filter { $0.problem(in: wider) != nil } == [terms[2]])
        table.evolve(fields: wider, terms: [terms[1]])
        #expect(table.spec == daily)
    }

    @Test("metadata is read as it was written, with a deep schema and ids that fit a double") func json() throws {
        var table = try self.table()
        #expect(try TableMetadata(encoded: table.encoded) == table)
        var type = ColumnType.map(
            key: ColumnField(id: 5, name: "key", type: .string, isRequired: true),
            value: ColumnField(id: 6, name: "value", type: .list(ColumnField(id: 7, name: "element", type: .fixed(3)))))
        for id in Int32(10)..<39 { type = .structure([ColumnField(id: id, name: "s", type: type)]) }
        table.add(self.snapshot(1))
        table.evolve(fields: self.fields + [ColumnField(id: 8, name: "deep", type: type)], terms: [])
        var late = self.snapshot(2, schemaID: 1)
        late.timestampMs = 1
        table.add(late)
        table.properties = ["a": "\n"]
        #expect(try TableMetadata(encoded: table.encoded) == table)
        #expect(Double(exactly: late.id) != nil)
        #expect(table.lastColumnID == 38)
        #expect(table.currentSnapshot?.timestampMs == 10)
    }

    @Test("metadata with a changed digit is refused, but may be parsed and printed") func checksum() throws {
        var table = try self.table()
        table.properties = ["position": "~4"]
        var bytes = table.encoded.array
        let printed = try JSONValue(deep: bytes).text
        #expect(try TableMetadata(encoded: ByteSlice(Array(printed.utf8))) == table)
        let mark = try #require(bytes.firstIndex(of: UInt8(ascii: "~")))
        bytes[mark + 1] ^= 1
        for damaged in [ByteSlice(bytes), ByteSlice.empty] {
            #expect(throws: IcebergError.self) { try TableMetadata(encoded: damaged) }
        }
    }

    @Test("expiry meets its limits, but keeps the current snapshot") func expiry() throws {
        var table = try self.table()
        for number in Int64(1)...4 { table.add(self.snapshot(number)) }
        table.evolve(fields: self.fields + [ColumnField(id: 5, name: "b", type: .int)], terms: [])
        table.add(self.snapshot(5, schemaID: 1))
        var byCount = table
        byCount.expire(keeping: 3)
        table.expire(keeping: 100, bytesMax: byCount.encoded.count)
        #expect(table.snapshots == [self.snapshot(3), self.snapshot(4), self.snapshot(5, schemaID: 1)])
        table.expire(keeping: 0, bytesMax: 0)
        #expect(table.snapshots == [self.snapshot(5, schemaID: 1)])
        #expect(table.schemas == [table.schema])
    }

    @Test("totals follow from those of the parent") func totals() {
        var parent = self.snapshot(1)
        #expect(TableSnapshot.counts(added: [], removed: [], after: parent)["total-records"] == nil)
        parent.summary = TableSnapshot.counts(added: [self.file(), self.file(day: 2)], removed: [], after: nil)
        let expected: [String: String] = [
            "deleted-data-files": "1", "total-data-files": "1", "deleted-records": "7", "total-records": "7",
            "added-delete-files": "1", "total-delete-files": "1", "added-position-deletes": "7",
            "total-position-deletes": "7", "total-equality-deletes": "0", "added-files-size": "100",
            "removed-files-size": "100", "total-files-size": "200",
        ]
        #expect(TableSnapshot.counts(added: [self.file(.deletes)], removed: [self.file()], after: parent) == expected)
    }
}
