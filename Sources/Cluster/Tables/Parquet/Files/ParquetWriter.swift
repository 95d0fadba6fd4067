import CZstd
package import Wire

/// A complete file, with what a manifest says about it.
package struct ParquetFile: Sendable {
    package var bytes: ByteSlice
    package var rowCount: Int
    /// The primitive columns outside of lists and maps, in the order of the schema.
    package var statistics: [ColumnStatistics]
    /// The position of each row group.
    package var splitOffsets: [Int64]

    static let magic = ByteSlice(Array("PAR1".utf8))
    /// The largest `RowBuffer.byteCount` of a row group. A page header has sizes of 32 bits.
    static let groupBytesMax = 1 << 30

    /// Source: `PageHeader` in parquet.thrift: 1 type, 2 and 3 the sizes, 4 crc, 5 data_page_header. That has
    /// 1 num_values, and 2 to 4 the encodings of the values (PLAIN) and the levels (RLE).
    static func pageHeader(of compressed: ByteSlice, size: Int, levelCount: Int) -> Thrift {
        let checksum = Int32(bitPattern: compressed.withUnsafeBytes { CRC32.checksum(of: $0) })
        let page = Thrift.fields([1: .i32(levelCount), 2: .i32(0), 3: .i32(3), 4: .i32(3)])
        return .fields([1: .i32(0), 2: .i32(size), 3: .i32(compressed.count), 4: .i32(Int(checksum)), 5: page])
    }

    /// The footer's `key_value_metadata`. A damaged schema can still fit the pages, and would then give other rows.
    static func checksumEntry(of elements: [Thrift]) -> Thrift {
        let schema = Thrift.fields([2: .list(elements)]).encoded
        let checksum = schema.withUnsafeBytes { CRC32.checksum(of: $0) }
        return .list([.fields([1: .text("apus.schema.checksum"), 2: .text(String(checksum))])])
    }
}

/// Builds one file in memory. The caller limits its size with `byteCount`.
package final class ParquetWriter {
    /// The number of rows so far.
    package private(set) var rowCount = 0
    private let fields: [ColumnField]
    private let isUpgraded: Bool
    private var pieces: [ByteSlice] = [ParquetFile.magic]
    /// The size of `pieces`.
    private var position = ParquetFile.magic.count
    private var footerSize = 0
    private var groups: [Thrift] = []
    private var splitOffsets: [Int64] = []
    private var summaries: [ColumnSummary] = []

    /// The row group that is being written. Its memory is freed afterwards, because many writers may be open.
    private final class Group {
        var chunks: [Thrift] = []
        var summaries: [ColumnSummary] = []
        var uncompressedSize = 0
        var page: ByteWriter
        private var output: ByteStorage
        private let context: OpaquePointer? = ZSTD_createCCtx()

        /// Compression takes most of the time of a translation, even at this level.
        private static let level: Int32 = 1

        /// Memory costs time only when it is first written, so buffers that need not grow are the cheapest.
        init(byteCount: Int) {
            self.page = ByteWriter(capacity: byteCount)
            self.output = ByteStorage(capacity: byteCount)
        }

        deinit {
            ZSTD_freeCCtx(self.context)
        }

        func compressedPage() -> ByteSlice {
            precondition(self.context != nil, "zstd is out of memory")
            let input: UnsafeRawBufferPointer = self.page.withUnsafeBytes { $0 }
            let bound = ZSTD_compressBound(input.count)
            if self.output.capacity < bound { self.output = ByteStorage(capacity: bound) }
            let size = ZSTD_compressCCtx(
                self.context, self.output.base, bound, input.baseAddress, input.count, Self.level)
            precondition(ZSTD_isError(size) == 0, "the output exceeds ZSTD_compressBound")
            return ByteSlice(copying: UnsafeRawBufferPointer(start: self.output.base, count: size))
        }
    }

    /// The fields must be valid for a `RowBuffer`. Unless `isUpgraded`, release 0.4.0 can read the file.
    package init(fields: [ColumnField], isUpgraded: Bool = true) {
        self.fields = fields
        self.isUpgraded = isUpgraded
    }

    /// The size that the file has if it ends after the last row group, rounded up by a few bytes.
    package var byteCount: Int { self.position + self.footerSize }

    /// Writes `rows` in that order, or all rows, as one row group. The buffer has the writer's fields and no open row.
    ///
    /// Throws `tooLarge` without a change if the rows take more than 1 GiB.
    package func write(_ buffer: RowBuffer, rows: [Int]? = nil) throws(ParquetError) {
        precondition(buffer.fields == self.fields && !buffer.root.isRowOpen)
        var source = buffer
        if let rows, !rows.elementsEqual(0..<buffer.rowCount) {
            source = try RowBuffer(fields: self.fields)
            try source.append(from: buffer, rows: rows)
        }
        guard source.rowCount > 0 else { return }
        guard source.byteCount <= ParquetFile.groupBytesMax else {
            throw ParquetError(.tooLarge, "a row group exceeds \(ParquetFile.groupBytesMax) bytes")
        }
        let start = self.position
        let group = Group(byteCount: source.byteCount)
        let levels = Levels(rowCount: source.rowCount)
        for column in source.columns { self.writeColumn(column, below: levels, path: [], to: group) }
        // RowGroup: 1 columns, 2 total_byte_size, 3 num_rows, 5 file_offset, 6 total_compressed_size.
        let entry = Thrift.fields([
            1: .list(group.chunks), 2: .i64(group.uncompressedSize), 3: .i64(source.rowCount), 5: .i64(start),
            6: .i64(self.position - start),
        ])
        if self.groups.isEmpty {
            self.summaries = group.summaries
            // The margin is for the end of the file and for the counts, which grow.
            self.footerSize = self.footer.count + 24
        } else {
            for (index, summary) in group.summaries.enumerated() { self.summaries[index].add(summary) }
        }
        self.groups.append(entry)
        self.footerSize += entry.encoded.count
        self.splitOffsets.append(Int64(start))
        self.rowCount += source.rowCount
    }

    /// The file with all rows so far.
    package func finish() -> ParquetFile {
        let footer = self.footer
        var writer = ByteWriter(capacity: self.position + footer.count + 8)
        for piece in self.pieces { writer.writeRaw(piece) }
        writer.writeRaw(footer)
        writer.writeUInt32(UInt32(footer.count).byteSwapped)
        writer.writeRaw(ParquetFile.magic)
        let statistics = self.summaries.map { $0.statistics(rowCount: self.rowCount) }
        return ParquetFile(
            bytes: writer.finish(), rowCount: self.rowCount, statistics: statistics, splitOffsets: self.splitOffsets)
    }

    private var footer: ByteSlice {
        let schema = FileSchema.elements(of: self.fields, isUpgraded: self.isUpgraded)
        // Readers ignore the bounds of a column unless it has the order of its type.
        let orders: [Thrift] = schema.filter { $0[1] != nil }.map { _ in Thrift.choice(1) }
        // FileMetaData: 1 version, 2 schema, 3 num_rows, 4 row_groups, 5 key_value_metadata, 6 created_by, 7 column_orders.
        return Thrift.fields([
            1: .i32(1), 2: .list(schema), 3: .i64(self.rowCount), 4: .list(self.groups),
            5: ParquetFile.checksumEntry(of: schema), 6: .text("apus-parquet version 1.0.0"), 7: .list(orders),
        ]).encoded
    }

    private func writeColumn(_ column: Column, below outer: Levels, path outerPath: [Thrift], to group: Group) {
        var levels = outer.descending(from: column.parent, to: column.own)
        var path = outerPath + [Thrift.text(column.field.name)]
        if let elements = column.elements, let name = FileSchema.repeatedName(of: column.field.type) {
            levels = levels.descending(from: column.own, to: elements)
            path.append(name)
        }
        if column.children.isEmpty { self.writeChunk(column, levels: levels, path: path, to: group) }
        for child in column.children { self.writeColumn(child, below: levels, path: path, to: group) }
    }

    private func writeChunk(_ column: Column, levels: Levels, path: [Thrift], to group: Group) {
        precondition(column.values.count == column.own.count)
        precondition(!column.field.isRequired || column.own.count == column.parent.count)
        group.page.removeAll()
        levels.write(to: &group.page, of: column.own)
        if column.values.physical == .boolean {
            Levels.pack(Array(column.values.encoded), width: 1, to: &group.page)
        } else {
            group.page.writeBytes(column.values.encoded)
        }
        let compressed = group.compressedPage()
        let header = ParquetFile.pageHeader(of: compressed, size: group.page.count, levelCount: levels.count).encoded
        let size = header.count + compressed.count
        let uncompressedSize = header.count + group.page.count
        // ColumnMetaData: 1 type, 2 encodings, 3 path_in_schema, 4 codec (zstd), 5 num_values, 6 and 7 the sizes,
        // 9 data_page_offset, 12 statistics.
        var metadata: [Int: Thrift] = [
            1: .i32(column.values.physical.rawValue), 2: .list([.i32(0), .i32(3)]), 3: .list(path), 4: .i32(6),
            5: .i64(levels.count), 6: .i64(uncompressedSize), 7: .i64(size), 9: .i64(self.position),
        ]
        if column.own.repetition == 0 {
            let summary = ColumnSummary(column, rowCount: levels.count, byteCount: size)
            metadata[12] = summary.footerEntry
            group.summaries.append(summary)
        }
        // ColumnChunk: 2 file_offset, which is required but unused, 3 meta_data.
        group.chunks.append(.fields([2: .i64(0), 3: .fields(metadata)]))
        group.uncompressedSize += uncompressedSize
        self.pieces += [header, compressed]
        self.position += size
    }
}
