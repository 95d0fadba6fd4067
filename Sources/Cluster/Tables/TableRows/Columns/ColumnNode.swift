import Schemas
import Wire

/// A column that a table has or that a schema needs, with the keys by which the two are matched.
struct ColumnNode: Hashable, Sendable {
    /// Zero for a needed column that the table lacks.
    var id: Int32 = 0
    var name: String
    var form: Form
    /// The identity comes first, then the aliases. Never empty.
    var keys: [Key]
    var children: [ColumnNode] = []

    /// Of a table, without the `_kafka_` columns. Nested columns count.
    static let countMax = 1000
    /// Readers limit the depth of a table's metadata, in which a struct takes three levels.
    static let depthMax = 16
    /// A field whose key finds no room still matches by an alias.
    static let keysMax = 16

    /// JSON differs from a string, and a union from a record, so that a column never has values of two meanings.
    enum Form: Hashable, Sendable {
        case primitive(ColumnType)
        case json, record, union, list, map
    }

    /// A name. Release 0.4.0 has also stored messages with field numbers. Names can be long, so only their FNV-1a is stored.
    struct Key: Hashable, Sendable {
        let digest: UInt64
        let number: Int32

        /// Marks a column that Apus has named, so that no field of a schema matches it.
        static let ownNumber: Int32 = -1
    }

    /// With all descendants.
    var count: Int { self.children.reduce(1) { $0 + $1.count } }

    var hasAllIDs: Bool { self.id != 0 && self.children.allSatisfy(\.hasAllIDs) }

    var field: ColumnField {
        var fields = self.children.map(\.field)
        let type: ColumnType
        switch self.form {
        case .primitive(let primitive): type = primitive
        case .json: type = .string
        case .record, .union: type = .structure(fields)
        case .list: type = .list(fields[0])
        case .map:
            fields[0].isRequired = true
            type = .map(key: fields[0], value: fields[1])
        }
        return ColumnField(id: self.id, name: self.name, type: type)
    }

    /// Whether Iceberg lets one column hold the values of both.
    func fits(_ other: ColumnNode) -> Bool {
        switch (self.form, other.form) {
        case (.primitive(let one), .primitive(let two)): one.widens(to: two) || two.widens(to: one)
        case (.list, .list): self.children[0].fits(other.children[0])
        case (.map, .map): self.children[0].form == other.children[0].form && self.children[1].fits(other.children[1])
        default: self.form == other.form
        }
    }
}

extension ColumnNode.Key {
    init(_ name: String, number: Int = 0) {
        var digest: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in name.utf8 { digest = (digest ^ UInt64(byte)) &* 0x100_0000_01B3 }
        self.init(digest: digest, number: Int32(truncatingIfNeeded: number))
    }
}

// Layout, in varints: a count, and for each node its id, name, form, keys (8 bytes and a number) and children.
extension ColumnNode {
    /// The indexes are stored. Decimals have the code -1, and fixed bytes -2.
    private static let plainForms: [Form] = [
        .json, .record, .union, .list, .map, .primitive(.boolean), .primitive(.int), .primitive(.long),
        .primitive(.float), .primitive(.double), .primitive(.date), .primitive(.time), .primitive(.timestamp),
        .primitive(.timestamptz), .primitive(.string), .primitive(.binary),
    ]

    static func write(_ nodes: [ColumnNode], to writer: inout ByteWriter) {
        writer.writeVarint(Int32(nodes.count))
        for node in nodes {
            writer.writeVarint(node.id)
            writer.writeString(node.name, compact: true)
            for number in Self.numbers(of: node.form) { writer.writeVarint(Int32(number)) }
            writer.writeVarint(Int32(node.keys.count))
            for key in node.keys {
                writer.writeInteger(key.digest)
                writer.writeVarint(key.number)
            }
            Self.write(node.children, to: &writer)
        }
    }

    static func read(from reader: inout ByteReader, count: ClosedRange<Int>, depth: Int = 0) throws -> [ColumnNode] {
        guard depth <= Self.depthMax else { throw SchemaError(.invalidData, "they are nested too deeply") }
        var nodes: [ColumnNode] = []
        for _ in 0..<(try reader.number(in: count)) {
            let id = try reader.readVarint()
            let name = try reader.readString(compact: true)
            var node = ColumnNode(id: id, name: name, form: try Self.form(from: &reader), keys: [])
            for _ in 0..<(try reader.number(in: 1...Self.keysMax)) {
                let digest = try reader.readInteger(UInt64.self)
                node.keys.append(Key(digest: digest, number: try reader.readVarint()))
            }
            let childCount: ClosedRange<Int> =
                switch node.form {
                case .primitive, .json: 0...0
                case .record, .union: 1...Self.countMax
                case .list: 1...1
                case .map: 2...2
                }
            node.children = try Self.read(from: &reader, count: childCount, depth: depth + 1)
            guard node.form != .map || node.children[0].children.isEmpty else {
                throw SchemaError(.invalidData, "a map has a nested key")
            }
            nodes.append(node)
        }
        return nodes
    }

    private static func numbers(of form: Form) -> [Int] {
        if case .primitive(.decimal(let precision, let scale)) = form { return [-1, precision, scale] }
        if case .primitive(.fixed(let size)) = form { return [-2, size] }
        guard let index = Self.plainForms.firstIndex(of: form) else { preconditionFailure("\(form) has no code") }
        return [index]
    }

    private static func form(from reader: inout ByteReader) throws -> Form {
        let code = try reader.number(in: (-2)...(Self.plainForms.count - 1))
        if code >= 0 { return Self.plainForms[code] }
        if code == -2 { return .primitive(.fixed(try reader.number(in: 1...65536))) }
        let precision = try reader.number(in: 1...38)
        return .primitive(.decimal(precision: precision, scale: try reader.number(in: 0...precision)))
    }
}

extension ByteReader {
    mutating func number(in range: ClosedRange<Int>) throws -> Int {
        let number = Int(try self.readVarint())
        guard range.contains(number) else {
            throw SchemaError(.invalidData, "the number before byte \(self.position) is out of range")
        }
        return number
    }
}
