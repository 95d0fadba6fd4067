import Core
import Wire

/// The repetition and definition levels of one node of the schema: an entry for each value, null and empty list.
///
/// In a page, each kind is one run of Parquet's RLE encoding: a repeated level, or else packed bits, which zstd shortens.
struct Levels {
    private var repetitions: [UInt8]
    private var definitions: [UInt8]

    /// The levels of the root.
    init(rowCount: Int) {
        self.repetitions = [UInt8](repeating: 0, count: rowCount)
        self.definitions = self.repetitions
    }

    init(from reader: inout ByteReader, count: Int, of node: Occurrences) throws(DecodeError) {
        self.repetitions = try Self.read(from: &reader, count: count, limit: node.repetition)
        self.definitions = try Self.read(from: &reader, count: count, limit: node.definition)
    }

    var count: Int { self.definitions.count }

    /// The levels of `node`, if these are the levels of `parent`.
    func descending(from parent: Occurrences, to node: Occurrences) -> Levels {
        let owners = node.owners
        if owners.isEmpty { return self }
        var result = Levels(rowCount: 0)
        if !node.isRepeated {
            result.repetitions = self.repetitions
            if owners.count == self.count {
                result.definitions = [UInt8](repeating: node.definition, count: self.count)
                return result
            }
            // If the parent is never null, an owner is the index of its level.
            if parent.count == self.count {
                let definition = node.definition
                result.definitions = self.definitions
                for owner in owners { result.definitions[Int(owner)] = definition }
                return result
            }
        }
        result.definitions.reserveCapacity(max(self.count, owners.count))
        var owner: Int32 = 0
        var next = 0
        for index in 0..<self.count {
            let first = next
            if self.definitions[index] == parent.definition {
                while next < owners.count, owners[next] == owner { next += 1 }
                owner += 1
            }
            result.definitions.append(next > first ? node.definition : self.definitions[index])
            guard node.isRepeated else { continue }
            result.repetitions.append(self.repetitions[index])
            for _ in 0..<max(next - first - 1, 0) {
                result.repetitions.append(node.repetition)
                result.definitions.append(node.definition)
            }
        }
        precondition(next == owners.count && Int(owner) == parent.count)
        return result
    }

    /// The owners of `node`, if these are the levels of a column at or below it. Nil if they contradict the parent.
    func owners(of node: Occurrences, in parent: Occurrences) -> Owners? {
        var owners = Owners()
        var owner: Int32 = -1
        for index in 0..<self.count {
            let repetition = self.repetitions[index]
            let definition = self.definitions[index]
            if repetition <= parent.repetition, definition >= parent.definition { owner += 1 }
            if repetition <= node.repetition, definition >= node.definition { owners.append(owner) }
        }
        guard Int(owner) + 1 == parent.count, owners.first != -1 else { return nil }
        return owners
    }

    func write(to writer: inout ByteWriter, of node: Occurrences) {
        Self.write(self.repetitions, limit: node.repetition, to: &writer)
        Self.write(self.definitions, limit: node.definition, to: &writer)
    }

    /// Packs values of 1 to 7 bits, lowest bit first. Zeros fill the last group of eight values.
    static func pack(_ values: [UInt8], width: Int, to writer: inout ByteWriter) {
        for start in stride(from: 0, to: values.count, by: 8) {
            var bits: UInt64 = 0
            for index in 0..<min(8, values.count - start) {
                let value = UInt64(values[start + index])
                bits |= value &<< UInt64(index * width)
            }
            writer.writeInteger(bits.byteSwapped)
            writer.count -= 8 - width
        }
    }

    static func unpack(from reader: inout ByteReader, count: Int, width: Int) throws(DecodeError) -> [UInt8] {
        let bytes = try reader.readSlice(count: (count + 7) / 8 * width).array
        let mask: Int = (1 << width) - 1
        var values = [UInt8](repeating: 0, count: count)
        for index in 0..<count {
            let bit = index * width
            var bits = Int(bytes[bit / 8])
            if bit % 8 + width > 8 { bits |= Int(bytes[bit / 8 + 1]) << 8 }
            bits >>= bit % 8
            values[index] = UInt8(bits & mask)
        }
        return values
    }

    private static func write(_ levels: [UInt8], limit: UInt8, to writer: inout ByteWriter) {
        guard limit > 0 else { return }
        let start = writer.count
        let first = levels[0]
        writer.writeInt32(0)
        // Compares eight levels at a time with their successors.
        let isUniform = levels.withUnsafeBytes { bytes -> Bool in
            let successors = UnsafeRawBufferPointer(rebasing: bytes[1...])
            return successors.hasSameBytes(as: UnsafeRawBufferPointer(rebasing: bytes[..<successors.count]))
        }
        if isUniform {
            writer.writeUnsignedVarint(UInt32(2 * levels.count))
            writer.writeInteger(first)
        } else {
            writer.writeUnsignedVarint(UInt32(Self.packedHeader(count: levels.count)))
            Self.pack(levels, width: 8 - limit.leadingZeroBitCount, to: &writer)
        }
        let size = Int32(writer.count - start - 4)
        writer.overwriteInt32(size.byteSwapped, at: start)
    }

    private static func read(from page: inout ByteReader, count: Int, limit: UInt8) throws(DecodeError) -> [UInt8] {
        guard limit > 0 else { return [UInt8](repeating: 0, count: count) }
        let size = Int(try page.readUInt32().byteSwapped)
        var reader = ByteReader(try page.readSlice(count: size))
        let header = Int(try reader.readUnsignedVarint())
        let levels: [UInt8]
        if header == 2 * count {
            levels = [UInt8](repeating: try reader.readInteger(UInt8.self), count: count)
        } else {
            guard header == Self.packedHeader(count: count) else { throw reader.failure(.invalidLength) }
            levels = try Self.unpack(from: &reader, count: count, width: 8 - limit.leadingZeroBitCount)
        }
        guard reader.remaining == 0, levels.allSatisfy({ $0 <= limit }) else { throw reader.failure(.invalidLength) }
        return levels
    }

    private static func packedHeader(count: Int) -> Int {
        let groupCount = (count + 7) / 8
        return 2 * groupCount + 1
    }
}
