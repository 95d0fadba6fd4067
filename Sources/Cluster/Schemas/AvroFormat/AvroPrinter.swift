import Core

/// Prints a schema as `Schema.toString()` of Avro's Java library does, which is the text that Confluent stores.
///
/// It keeps its own stack, because inlining a chain of imported types nests them to any depth.
struct AvroPrinter {
    private enum Piece {
        case text(String)
        case type(Int, namespace: ExactText)
    }

    private let table: TypeTable
    private let isNormalized: Bool

    /// - Parameter defined: the named types to write out at their first use. The others appear by name only.
    static func text(
        of root: Int, in table: TypeTable, normalized: Bool, defining defined: some RangeExpression<Int>
    ) -> String {
        let printer = AvroPrinter(table: table, isNormalized: normalized)
        var text = ""
        var written: Set<Int> = []
        var pending = [Piece.type(root, namespace: ExactText(""))]
        while let piece = pending.popLast() {
            switch piece {
            case .text(let part): text += part
            case .type(let index, let namespace):
                if let name = table.types[index].name, !defined.contains(index) || !written.insert(index).inserted {
                    text += printer.reference(to: name, in: namespace).javaLiteral
                } else {
                    pending += printer.pieces(of: table.types[index], in: namespace).reversed()
                }
            }
        }
        return text
    }

    private func pieces(of type: AvroType, in namespace: ExactText) -> [Piece] {
        let end = self.members(type.properties) + self.aliases(of: type) + "}"
        switch type.kind {
        case .null, .boolean, .int, .long, .float, .double, .bytes, .string:
            return [.text(type.properties.isEmpty ? type.label.javaLiteral : self.start(of: type, in: namespace) + end)]
        case .array, .map:
            let start = self.start(of: type, in: namespace) + (type.kind == .array ? #","items":"# : #","values":"#)
            return [.text(start), .type(type.children[0], namespace: namespace), .text(end)]
        case .union:
            let branches = type.children.map { [Piece.type($0, namespace: namespace)] }
            return [.text("[")] + Array(branches.joined(separator: [.text(",")])) + [.text("]")]
        case .fixed: return [.text(self.start(of: type, in: namespace) + #","size":\#(type.size)"# + end)]
        case .enum:
            let symbols = Self.member("symbols", list: type.symbols) + Self.member("default", type.defaultSymbol)
            return [.text(self.start(of: type, in: namespace) + symbols + end)]
        case .record:
            let fields = type.fields.map { self.pieces(of: $0, in: type.name?.namespace ?? namespace) }
            let start = Piece.text(self.start(of: type, in: namespace) + #","fields":["#)
            return [start] + Array(fields.joined(separator: [.text(",")])) + [.text("]" + end)]
        }
    }

    private func pieces(of field: AvroType.Field, in namespace: ExactText) -> [Piece] {
        var end = Self.member("doc", field.doc)
        if let value = field.defaultValue { end += self.members([ExactJSON.Member("default", value)]) }
        end += Self.member("order", field.order)
        end += self.aliases(field.aliases)
        end += self.members(field.properties)
        let start = #"{"name":\#(field.name.javaLiteral),"type":"#
        return [.text(start), .type(field.type, namespace: namespace), .text(end + "}")]
    }

    /// The members from `type` to `doc`.
    private func start(of type: AvroType, in namespace: ExactText) -> String {
        var text = #"{"type":"\#(type.isError ? "error" : type.kind.keyword)""#
        guard let name = type.name else { return text }
        text += Self.member("name", self.isNormalized ? name.full.text : name.simple.text)
        // A full name cannot express the null namespace.
        if name.namespace != namespace, !self.isNormalized || name.namespace.text.isEmpty {
            text += Self.member("namespace", name.namespace.text)
        }
        return text + Self.member("doc", type.doc)
    }

    private func reference(to name: AvroName, in namespace: ExactText) -> String {
        guard name.namespace.text.isEmpty, !namespace.text.isEmpty else { return self.spelling(name, in: namespace) }
        // Java never writes the dot, and then reads its own text as the type of the enclosing namespace.
        let isHidden = self.table.indexes[AvroName(name.simple.text, in: namespace.text).full] != nil
        return isHidden ? self.spelling(name, in: namespace) : name.simple.text
    }

    /// A text that means `name` within the namespace.
    private func spelling(_ name: AvroName, in namespace: ExactText) -> String {
        if name.namespace.text.isEmpty { return namespace.text.isEmpty ? name.simple.text : "." + name.simple.text }
        let isKeyword = AvroType.Kind(keyword: name.simple.text) != nil
        return self.isNormalized || isKeyword || name.namespace != namespace ? name.full.text : name.simple.text
    }

    private func aliases(of type: AvroType) -> String {
        guard let name = type.name else { return "" }
        return self.aliases(type.aliases.map { ExactText(self.spelling($0, in: name.namespace)) })
    }

    private func aliases(_ names: [ExactText]) -> String {
        names.isEmpty ? "" : Self.member("aliases", list: (self.isNormalized ? names.sorted() : names).map(\.text))
    }

    private func members(_ members: [ExactJSON.Member]) -> String {
        var text = ""
        for member in self.isNormalized ? ExactJSON.object(members).sorted.members ?? [] : members {
            text += "," + member.name.text.javaLiteral + ":"
            member.value.appendJavaText(to: &text)
        }
        return text
    }

    private static func member(_ name: String, _ value: String?) -> String {
        value.map { #","\#(name)":\#($0.javaLiteral)"# } ?? ""
    }

    private static func member(_ name: String, list: [String]) -> String {
        #","\#(name)":[\#(list.map(\.javaLiteral).joined(separator: ","))]"#
    }
}

// The GUID of a schema is a hash of its text, so escapes and numbers follow Java instead of `JSONWriter`.

extension String {
    fileprivate var javaLiteral: String {
        var bytes = [UInt8(ascii: "\"")]
        for byte in self.utf8 {
            switch byte {
            case 0x22, 0x5C: bytes += [0x5C, byte]
            case 0x08: bytes += #"\b"#.utf8
            case 0x09: bytes += #"\t"#.utf8
            case 0x0A: bytes += #"\n"#.utf8
            case 0x0C: bytes += #"\f"#.utf8
            case 0x0D: bytes += #"\r"#.utf8
            case ..<0x20: bytes += ((byte < 0x10 ? "\\u000" : "\\u00") + String(byte, radix: 16, uppercase: true)).utf8
            default: bytes.append(byte)
            }
        }
        bytes.append(UInt8(ascii: "\""))
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension ExactJSON {
    fileprivate func appendJavaText(to text: inout String) {
        switch self {
        case .null, .boolean: text += self.compact
        case .number(let digits): text += Self.javaNumber(digits)
        case .string(let value): text += value.text.javaLiteral
        case .array(let values):
            text += "["
            for (index, value) in values.enumerated() {
                if index > 0 { text += "," }
                value.appendJavaText(to: &text)
            }
            text += "]"
        case .object(let members):
            text += "{"
            for (index, member) in members.enumerated() {
                text += (index > 0 ? "," : "") + member.name.text.javaLiteral + ":"
                member.value.appendJavaText(to: &text)
            }
            text += "}"
        }
    }

    /// An integer keeps its digits. Any other number is a double, with an exponent unless it is from 0.001 to 10^7.
    private static func javaNumber(_ text: String) -> String {
        guard text.utf8.contains(where: ".eE".utf8.contains), let value = Double(text), value.isFinite else {
            return text
        }
        return JavaDouble.text(value)
    }
}
