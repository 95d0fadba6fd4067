import Core

/// Evaluates one `FieldTest` on binary payloads of one schema.
///
/// Unions and arrays are transparent, the keys of a map count as names of members, and enums are text. Bytes are text
/// as in JSON, with one code point for each byte. A path may name the branch of a union, and a logical type is compared
/// as what it stands for.
package struct AvroSearch: Sendable {
    private let test: FieldTest
    private let table: TypeTable
    private let root: Int
    private var nodes: [Node] = []
    private var links: [Link] = []
    private var levels: [Level] = []
    /// The UTF-8 of the names of the path, one after the other.
    private var nameBytes: [UInt8] = []

    /// A type without references to the heap, so that a walk does not count references.
    private struct Node {
        let kind: AvroType.Kind
        /// Its index in the table.
        let type: Int
        /// The first of its links, or the type of its elements.
        let start: Int
        /// The number of its links, or the size of a fixed.
        let count: Int
    }

    /// A field, a branch or a symbol.
    private struct Link {
        var type = 0
        /// The first level of the path that has the name of this field, or -1.
        var nameID = -1
        /// Whether this symbol fulfils the test.
        var isAccepted = false
        /// Whether the name of this branch occurs in the path.
        var isMentioned = false
    }

    /// One name of the path.
    private struct Level {
        let nameID: Int
        let bytes: Range<Int>
    }

    init(_ test: FieldTest, table: TypeTable, root: Int) {
        self.test = test
        self.table = table
        self.root = root
        var nameIDs: [ExactText: Int] = [:]
        for (level, name) in test.path.enumerated() {
            let nameID = nameIDs[ExactText(name)] ?? level
            nameIDs[ExactText(name)] = nameID
            let start = self.nameBytes.count
            self.nameBytes += name.utf8
            self.levels.append(Level(nameID: nameID, bytes: start..<self.nameBytes.count))
        }
        let isMentioned: [Bool] = table.types.map { type in
            let label = ExactText(type.label)
            return nameIDs[label] != nil || nameIDs[type.name?.simple ?? label] != nil
        }
        for (index, type) in table.types.enumerated() {
            if type.kind == .array || type.kind == .map {
                self.nodes.append(Node(kind: type.kind, type: index, start: type.children[0], count: 0))
                continue
            }
            let start = self.links.count
            self.links += type.children.map { Link(type: $0, isMentioned: isMentioned[$0]) }
            self.links += type.fields.map { Link(type: $0.type, nameID: nameIDs[ExactText($0.name)] ?? -1) }
            for symbol in type.symbols {
                self.links.append(Link(isAccepted: Array(symbol.utf8).withUnsafeBytes { test.accepts(.text($0)) }))
            }
            let count = type.kind == .fixed ? type.size : self.links.count - start
            self.nodes.append(Node(kind: type.kind, type: index, start: start, count: count))
        }
    }

    /// Whether a value at the path fulfils the test. It is false if the payload is damaged or exceeds the limits on
    /// depth and values before such a value; what follows the value is not read.
    ///
    /// The walk allocates only to compare more than 512 bytes of a `bytes` or `fixed` that are not ASCII.
    package func holds(in payload: UnsafeRawBufferPointer, onDamage: () -> Void = {}) -> Bool {
        var reader = PayloadReader(payload)
        do {
            if self.nodes[self.root].kind == .bytes { return try self.accepts(bareBytes: payload) }
            return try self.find(self.root, level: 0, depth: 0, isLast: true, &reader)
        } catch {
            // Decoding the record gives the reason.
            onDamage()
            return false
        }
    }

    /// Whether the value fulfils the test. If not, the reader is after the value, unless `isLast`.
    ///
    /// - Parameters:
    ///   - level: how many names of the path lead to the value.
    ///   - isLast: whether nothing after this value can be on the path.
    private func find(_ type: Int, level: Int, depth: Int, isLast: Bool, _ reader: inout PayloadReader)
        throws(PayloadFault) -> Bool
    {
        var node = self.nodes[type]
        var level = level
        if node.kind == .union {
            let branch = self.links[node.start + (try reader.index(below: node.count))]
            node = self.nodes[branch.type]
            if branch.isMentioned {
                level += self.table.namesSpelling(branch: branch.type, in: self.test.path[level...])
            }
        }
        if node.kind == .array { return try self.findInElements(node, level: level, depth: depth, &reader) }
        if level == self.levels.count { return try self.accepts(node, depth: depth, &reader) }
        if node.kind == .map { return try self.findInElements(node, level: level, depth: depth, &reader) }
        guard node.kind == .record else {
            if !isLast { try self.skip(resolved: node, depth: depth, &reader) }
            return false
        }
        try reader.enter(valueCount: node.count, depth: depth)
        let nameID = self.levels[level].nameID
        for index in node.start..<node.start + node.count {
            let field = self.links[index]
            guard field.nameID == nameID else {
                try self.skip(field.type, depth: depth + 1, &reader)
                continue
            }
            if try self.find(field.type, level: level + 1, depth: depth + 1, isLast: isLast, &reader) { return true }
            if isLast { break }
        }
        return false
    }

    private func findInElements(_ node: Node, level: Int, depth: Int, _ reader: inout PayloadReader)
        throws(PayloadFault) -> Bool
    {
        let inner = node.kind == .map ? level + 1 : level
        while let block = try reader.block(depth: depth) {
            for _ in 0..<block.count {
                if node.kind == .map, try !self.readsKey(of: level, &reader) {
                    try self.skip(node.start, depth: depth + 1, &reader)
                } else if try self.find(node.start, level: inner, depth: depth + 1, isLast: false, &reader) {
                    return true
                }
            }
            try reader.leave(block)
        }
        return false
    }

    /// Reads the key of an entry, and returns whether it is the name that the path has at this level.
    private func readsKey(of level: Int, _ reader: inout PayloadReader) throws(PayloadFault) -> Bool {
        let key = try reader.sizedBytes()
        let name = self.levels[level].bytes
        return key.count == name.count && key.elementsEqual(self.nameBytes[name])
    }

    private func accepts(bareBytes bytes: UnsafeRawBufferPointer) throws(PayloadFault) -> Bool {
        guard self.levels.isEmpty else { return false }
        guard let logical = self.table.types[self.root].logical else { return self.test.accepts(bytes: bytes) }
        return self.test.accepts(.logical(try logical.decimal(in: bytes)))
    }

    private func accepts(_ node: Node, depth: Int, _ reader: inout PayloadReader) throws(PayloadFault) -> Bool {
        if let logical = self.table.types[node.type].logical {
            return self.test.accepts(.logical(try logical.read(node.kind, size: node.count, from: &reader)))
        }
        let value: FieldTest.Scalar
        switch node.kind {
        case .null: value = .null
        case .boolean: value = .boolean(try reader.boolean())
        case .int: value = .integer(Int128(try reader.int()))
        case .long: value = .integer(Int128(try reader.long()))
        case .float: value = .float(try reader.float())
        case .double: value = .double(try reader.double())
        case .string: value = .text(try reader.text())
        case .bytes: return self.test.accepts(bytes: try reader.sizedBytes())
        case .fixed: return self.test.accepts(bytes: try reader.take(node.count))
        case .enum: return self.links[node.start + (try reader.index(below: node.count))].isAccepted
        case .record, .map, .array, .union:
            try self.skipParts(of: node, depth: depth, &reader)
            return self.test.acceptsObject
        }
        return self.test.accepts(value)
    }

    /// The node of a type, or that of the branch if it is a union. A branch is never a union.
    @inline(__always)
    private func resolve(_ type: Int, _ reader: inout PayloadReader) throws(PayloadFault) -> Node {
        let node = self.nodes[type]
        guard case .union = node.kind else { return node }
        return self.nodes[self.links[node.start + (try reader.index(below: node.count))].type]
    }

    @inline(__always)
    private func skip(_ type: Int, depth: Int, _ reader: inout PayloadReader) throws(PayloadFault) {
        try self.skip(resolved: self.resolve(type, &reader), depth: depth, &reader)
    }

    @inline(__always)
    private func skip(resolved node: Node, depth: Int, _ reader: inout PayloadReader) throws(PayloadFault) {
        switch node.kind {
        case .null: break
        case .boolean: _ = try reader.boolean()
        case .int: _ = try reader.int()
        case .long: _ = try reader.long()
        case .float: _ = try reader.take(4)
        case .double: _ = try reader.take(8)
        case .string, .bytes: _ = try reader.sizedBytes()
        case .fixed: _ = try reader.take(node.count)
        case .enum: _ = try reader.index(below: node.count)
        case .record, .map, .array, .union: try self.skipParts(of: node, depth: depth, &reader)
        }
    }

    /// Skips a record, an array or a map.
    private func skipParts(of node: Node, depth: Int, _ reader: inout PayloadReader) throws(PayloadFault) {
        if node.kind == .record {
            try reader.enter(valueCount: node.count, depth: depth)
            for index in node.start..<node.start + node.count {
                try self.skip(self.links[index].type, depth: depth + 1, &reader)
            }
            return
        }
        while let block = try reader.block(depth: depth) {
            if let end = block.end {
                _ = try reader.take(end - reader.position)
                continue
            }
            for _ in 0..<block.count {
                if node.kind == .map { _ = try reader.sizedBytes() }
                try self.skip(node.start, depth: depth + 1, &reader)
            }
        }
    }
}

extension FieldTest {
    fileprivate func accepts(bytes: UnsafeRawBufferPointer) -> Bool { bytes.withCodePoints { self.accepts(.text($0)) } }
}
