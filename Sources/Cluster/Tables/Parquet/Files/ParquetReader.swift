package import Core
import Wire

/// Reads the files of `ParquetWriter`, which explains the numbers of Thrift's fields.
package struct ParquetReader: Sendable {
    /// The schema of the file.
    package let fields: [ColumnField]
    package let rowCount: Int
    private let groups: [Group]

    private struct Group: Sendable {
        var rows: Range<Int>
        /// The page of each primitive column.
        var chunks: [Chunk]
    }

    private struct Chunk: Sendable {
        var bytes: ByteSlice
        var levelCount: Int
    }

    /// Reads the footer of a whole file. Throws `damaged`.
    ///
    /// In a footer, only the schema has a checksum. Sizes and counts are checked against each other and against the pages.
    package init(_ file: ByteSlice) throws(ParquetError) {
        let damage = ParquetError.damage(in: "its footer")
        let end = file.count - 8
        guard end >= 4, file[0..<4] == ParquetFile.magic, file[(end + 4)..<file.count] == ParquetFile.magic else {
            throw damage
        }
        let start = end - Int(file.pointer.loadUnaligned(fromByteOffset: end, as: UInt32.self))
        guard start >= 4 else { throw damage }
        var reader = ByteReader(file[start..<end])
        let footer = try Thrift.readStruct(from: &reader)
        guard case .list(let schema)? = footer[2], case .list(let entries)? = footer[4] else { throw damage }
        let columnCount = schema.filter { $0[1] != nil }.count
        let counts = 1...(ParquetFile.groupBytesMax / 4)
        var groups: [Group] = []
        var rowCount = 0
        var position = 4
        for entry in entries {
            guard case .list(let columns)? = entry[1], columns.count == columnCount, let count = entry[3]?.integer,
                counts.contains(count)
            else { throw damage }
            var chunks: [Chunk] = []
            for column in columns {
                guard let metadata = column[3], metadata[9]?.integer == position, let size = metadata[7]?.integer,
                    size > 0, size <= start - position, let levelCount = metadata[5]?.integer,
                    counts.contains(levelCount)
                else { throw damage }
                chunks.append(Chunk(bytes: file[position..<position + size], levelCount: levelCount))
                position += size
            }
            groups.append(Group(rows: rowCount..<rowCount + count, chunks: chunks))
            rowCount += count
        }
        guard position == start, footer[3]?.integer == rowCount else { throw damage }
        self.fields = try FileSchema.fields(of: schema)
        guard footer[5] == ParquetFile.checksumEntry(of: schema) else { throw damage }
        self.rowCount = rowCount
        self.groups = groups
    }

    /// The number of row groups.
    package var groupCount: Int { self.groups.count }

    /// The positions in the file of the rows of a group.
    package func rows(ofGroup group: Int) -> Range<Int> { self.groups[group].rows }

    /// Appends a row group to `buffer`. It matches columns by id and widens them; those that the file lacks are null.
    ///
    /// `deleted` has ascending positions in the file, which may repeat or be in other groups. Only a projection may
    /// omit columns of the file. Throws `invalidSchema` or `damaged`, and leaves the buffer unchanged then.
    package func read(
        group: Int, into buffer: RowBuffer, without deleted: [Int] = [], isProjection: Bool = false
    ) throws(ParquetError) {
        try ColumnField.check(self.fields, fit: buffer.fields, isProjection: isProjection)
        let rows = self.groups[group].rows
        let source = try RowBuffer(fields: self.fields)
        source.root.owners = Owners(count: rows.count)
        let scratch = CompressionScratch()
        var chunks = self.groups[group].chunks[...]
        var known: Set<ObjectIdentifier> = []
        for top in source.columns {
            for column in top.flattened where column.children.isEmpty {
                let chunk = chunks.removeFirst()
                guard buffer.column(id: top.field.id) != nil else { continue }
                var page = ByteReader(try Self.decompress(chunk, scratch: scratch))
                do throws(DecodeError) {
                    let levels = try Levels(from: &page, count: chunk.levelCount, of: column.own)
                    try Self.restore(column.own, from: levels, known: &known)
                    try Self.readValues(from: &page, count: column.own.count, into: column.values)
                } catch {
                    throw ParquetError.damage(in: "the page of column \(column.field.id)")
                }
            }
            guard source.byteCount <= ParquetFile.groupBytesMax else { throw ParquetError.damage(in: "its size") }
        }
        buffer.append(from: source, runs: Self.runs(of: rows, without: deleted))
    }

    /// The rows that remain, counted from the start of the group.
    private static func runs(of rows: Range<Int>, without deleted: [Int]) -> [Range<Int>] {
        var runs: [Range<Int>] = []
        var start = 0
        let first = deleted.partitioningIndex { $0 >= rows.lowerBound }
        for position in deleted[first...] {
            guard position < rows.upperBound else { break }
            let row = position - rows.lowerBound
            precondition(row + 1 >= start, "the deleted positions are not ascending")
            if row > start { runs.append(start..<row) }
            start = row + 1
        }
        runs.append(start..<rows.count)
        return runs
    }

    private static func decompress(_ chunk: Chunk, scratch: CompressionScratch) throws(ParquetError) -> ByteSlice {
        var reader = ByteReader(chunk.bytes)
        let header = try Thrift.readStruct(from: &reader)
        guard let size = header[2]?.integer, size > 0, size <= ParquetFile.groupBytesMax,
            header == ParquetFile.pageHeader(of: reader.rest, size: size, levelCount: chunk.levelCount)
        else { throw ParquetError.damage(in: "the checksum or the header of a page") }
        do throws(RecordError) {
            return try scratch.decompress(reader.rest, codec: .zstd, limit: size)
        } catch {
            throw ParquetError.damage(in: "the compression of a page")
        }
    }

    /// Sets the occurrences of `node` and its ancestors. Those that another column has set must be the same.
    private static func restore(
        _ node: Occurrences, from levels: Levels, known: inout Set<ObjectIdentifier>
    ) throws(DecodeError) {
        guard let parent = node.parent else { return }
        try Self.restore(parent, from: levels, known: &known)
        let isFirst = known.insert(ObjectIdentifier(node)).inserted
        guard let owners = levels.owners(of: node, in: parent), isFirst || owners == node.owners else {
            throw DecodeError(.invalidLength)
        }
        node.owners = owners
    }

    private static func readValues(from page: inout ByteReader, count: Int, into values: PlainValues)
        throws(DecodeError)
    {
        if values.physical == .boolean {
            for bit in try Levels.unpack(from: &page, count: count, width: 1) { values.append(boolean: bit != 0) }
        } else if values.width > 0 {
            let bytes = try page.readSlice(count: count * values.width)
            bytes.withUnsafeBytes { values.append(bytes: $0) }
        } else {
            for _ in 0..<count {
                let size = Int(try page.readUInt32().byteSwapped)
                let bytes = try page.readSlice(count: size)
                bytes.withUnsafeBytes { values.append(bytes: $0) }
            }
        }
        try page.expectEnd()
    }
}
