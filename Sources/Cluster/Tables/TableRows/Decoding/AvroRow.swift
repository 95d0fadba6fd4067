import Core
import Schemas
import Wire

/// Reads payloads of Avro into the open row.
final class AvroRow {
    private let schema: AvroSchema
    private let isBareBytes: Bool
    /// The keys of the maps that are being read. They point into the payload.
    private var keys: [UnsafeRawBufferPointer] = []

    init(_ schema: AvroSchema) {
        self.schema = schema
        self.isBareBytes = schema.isBareBytes
    }

    func read(_ bytes: ByteSlice, root: Step, _ tally: inout RowTally) throws {
        let payload: ByteSlice = self.isBareBytes ? Self.withLength(bytes) : bytes
        defer { withExtendedLifetime(payload) {} }
        var reader = PayloadReader(UnsafeRawBufferPointer(start: payload.pointer, count: payload.count))
        try self.value(root, &reader, &tally)
        guard reader.remaining == 0 else { throw PayloadFault.trailingBytes }
    }

    private static func withLength(_ bytes: ByteSlice) -> ByteSlice {
        var writer = ByteWriter()
        writer.writeVarlong(Int64(bytes.count))
        writer.writeRaw(bytes)
        return writer.finish()
    }

    /// It does not call itself, so that a field of a simple type needs no call.
    @inline(__always)
    private func value(_ step: Step, _ reader: inout PayloadReader, _ tally: inout RowTally) throws {
        do { try self.set(step, &reader, &tally) } catch { try step.tolerate(error, &tally) }
    }

    @inline(__always)
    private func set(_ step: Step, _ reader: inout PayloadReader, _ tally: inout RowTally) throws {
        switch step.kind {
        case .null: break
        case .boolean: try step.set(boolean: reader.boolean())
        case .int, .date: try step.set(int: reader.long())
        case .long: try step.set(long: reader.long())
        case .float: try step.set(float: reader.float())
        case .double: try step.set(double: reader.double())
        case .string, .bytes: try step.set(bytes: Self.bytes(size: step.type.size, &reader))
        case .decimal where step.isRefined: try self.json(step, &reader, &tally)
        case .instant where step.isRefined: try step.set(dateTime: Array(reader.sizedBytes()))
        case .decimal: try step.set(unscaled: Self.bytes(size: step.type.size, &reader))
        case .time(let unit), .instant(let unit), .localInstant(let unit): try step.set(time: reader.long(), unit)
        case .list, .map: try self.elements(step, &reader, &tally)
        case .unsignedLong: preconditionFailure("Avro has no unsigned integers")
        case .enumeration:
            let index = try reader.index(below: step.type.symbols.count)
            try step.set(text: step.type.symbols[index], &tally)
        case .text, .json: try self.json(step, &reader, &tally)
        case .optional, .union: try self.branch(step, &reader, &tally)
        case .record: try self.fields(step, &reader, &tally)
        }
    }

    @inline(never)
    private func branch(_ step: Step, _ reader: inout PayloadReader, _ tally: inout RowTally) throws {
        try step.withChild(reader.index(below: step.children.count)) { branch in
            if case .null = branch.kind { return }
            step.open()
            try self.value(branch, &reader, &tally)
        }
    }

    @inline(never)
    private func fields(_ step: Step, _ reader: inout PayloadReader, _ tally: inout RowTally) throws {
        step.open()
        for index in 0..<step.children.count {
            do {
                try step.withChild(index) { try self.value($0, &reader, &tally) }
            } catch {
                throw RowFault.of(error).inside(member: step.children[index].member.name)
            }
        }
    }

    @inline(never)
    private func json(_ step: Step, _ reader: inout PayloadReader, _ tally: inout RowTally) throws {
        var writer = JSONWriter()
        try self.schema.write(step.member.type, from: &reader, into: &writer)
        if !writer.bytes.elementsEqual("null".utf8) { try step.set(json: writer.bytes, &tally) }
    }

    @inline(__always)
    private static func bytes(size: Int?, _ reader: inout PayloadReader) throws -> UnsafeRawBufferPointer {
        guard let size else { return try reader.sizedBytes() }
        return try reader.take(size)
    }

    @inline(never)
    private func elements(_ step: Step, _ reader: inout PayloadReader, _ tally: inout RowTally) throws {
        let isMap = step.children.count == 2
        let element = step.children[isMap ? 1 : 0]
        let start = self.keys.count
        defer { if isMap { self.dropKeys(from: start) } }
        step.open()
        while let block = try reader.block(depth: 0) {
            for _ in 0..<block.count {
                try step.addElement(&tally)
                if isMap {
                    let key = try reader.sizedBytes()
                    try step.children[0].set(bytes: key)
                    self.keys.append(key)
                }
                try self.value(element, &reader, &tally)
            }
            try reader.leave(block)
        }
        guard self.keys.count - start > 1 else { return }
        self.keys.withUnsafeMutableBufferPointer { all in
            var own = UnsafeMutableBufferPointer(rebasing: all[start...])
            own.sort { $0.lexicographicallyPrecedes($1) }
        }
        for index in (start + 1)..<self.keys.count where self.keys[index].hasSameBytes(as: self.keys[index - 1]) {
            throw RowFault.repeatedKey
        }
    }

    /// The memory for a large map is not kept, because a translator has many plans.
    private func dropKeys(from start: Int) {
        self.keys.removeSubrange(start...)
        if start == 0, self.keys.capacity > 256 { self.keys = [] }
    }
}
