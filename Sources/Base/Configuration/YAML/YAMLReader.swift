import CYAML

/// Parses YAML with libyaml.
package enum YAMLReader {
    /// The maximum nesting depth. Without it, aliases could make a small file endless.
    private static let depthMax = 32
    /// Aliases may add this many nodes and bytes of text to a file.
    private static let expansionMax = 4 << 20

    /// The documents of a file. One without content is null.
    ///
    /// - Throws: if the text is not YAML, or a map has a key twice.
    package static func documents(_ text: String) throws(YAMLError) -> [YAMLNode] {
        var parser = yaml_parser_t()
        let bytes = Array(text.utf8)
        guard !bytes.isEmpty else { return [] }
        return try withUnsafeMutablePointer(to: &parser) { parser throws(YAMLError) -> [YAMLNode] in
            guard yaml_parser_initialize(parser) == 1 else { throw YAMLError(line: 1, "there is no memory to read it") }
            defer { yaml_parser_delete(parser) }
            return try bytes.withUnsafeBufferPointer { buffer throws(YAMLError) -> [YAMLNode] in
                yaml_parser_set_input_string(parser, buffer.baseAddress, buffer.count)
                return try self.documents(parser, bytes)
            }
        }
    }

    private static func documents(
        _ parser: UnsafeMutablePointer<yaml_parser_t>, _ bytes: [UInt8]
    ) throws(YAMLError) -> [YAMLNode] {
        var documents: [YAMLNode] = []
        var left = 2 * bytes.count + self.expansionMax
        while true {
            var document = yaml_document_t()
            guard yaml_parser_load(parser, &document) == 1 else {
                let state = parser.pointee
                // A forbidden character has an offset instead of a line.
                let breaks = bytes.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") }
                let line = state.error == YAML_READER_ERROR ? breaks : Int(state.problem_mark.line)
                let problem: String = state.problem.map { String(cString: $0) } ?? "this is not YAML"
                throw YAMLError(line: line + 1, problem + self.hint(near: line, in: bytes))
            }
            defer { yaml_document_delete(&document) }
            guard let root = yaml_document_get_root_node(&document) else { return documents }
            documents.append(try self.node(root, &document, depth: 0, left: &left))
        }
    }

    /// Names what editors and pasting leave in a file. libyaml may notice it a line later.
    ///
    /// - Parameter line: starting with 0.
    private static func hint(near line: Int, in bytes: [UInt8]) -> String {
        let lines: [ArraySlice<UInt8>] = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for index in [line, line - 1] where lines.indices.contains(index) {
            let text = String(decoding: lines[index], as: UTF8.self)
            let first: Character? = text.first { $0 != " " }
            if first == "\t" { return "; indent line \(index + 1) with spaces instead of tabs" }
            if text.hasPrefix("```") { return "; remove the Markdown fence in line \(index + 1)" }
            if text.unicodeScalars.contains(where: { $0.value == 0xA0 }) {
                return "; replace the no-break space in line \(index + 1) with a space"
            }
        }
        return ""
    }

    private static func node(
        _ pointer: UnsafeMutablePointer<yaml_node_t>, _ document: inout yaml_document_t, depth: Int,
        left: inout Int
    ) throws(YAMLError) -> YAMLNode {
        let line = Int(pointer.pointee.start_mark.line) + 1
        left -= 1
        guard depth < self.depthMax, left > 0 else {
            throw YAMLError(line: line, "the file is nested too deeply or too large")
        }
        switch pointer.pointee.type {
        case YAML_SCALAR_NODE:
            let text = self.text(of: pointer)
            left -= text.utf8.count
            var node = YAMLNode(.scalar(text), line: line)
            node.isNull =
                pointer.pointee.data.scalar.style == YAML_PLAIN_SCALAR_STYLE
                && (text.isEmpty || text == "~" || text == "null")
            return node
        case YAML_SEQUENCE_NODE:
            let items = pointer.pointee.data.sequence.items
            var list: [YAMLNode] = []
            var item = items.start
            while let current = item, current != items.top {
                if let child = yaml_document_get_node(&document, current.pointee) {
                    list.append(try self.node(child, &document, depth: depth + 1, left: &left))
                }
                item = current + 1
            }
            return YAMLNode(.list(list), line: line)
        case YAML_MAPPING_NODE:
            return YAMLNode(
                .map(try self.entries(pointer, &document, depth: depth, left: &left)), line: line)
        default:
            throw YAMLError(line: line, "a value is missing")
        }
    }

    private static func entries(
        _ pointer: UnsafeMutablePointer<yaml_node_t>, _ document: inout yaml_document_t, depth: Int,
        left: inout Int
    ) throws(YAMLError) -> [YAMLNode.Entry] {
        let pairs = pointer.pointee.data.mapping.pairs
        var entries: [YAMLNode.Entry] = []
        var names: Set<String> = []
        var merged: [YAMLNode.Entry] = []
        var pair = pairs.start
        while let current = pair, current != pairs.top {
            guard let key = yaml_document_get_node(&document, current.pointee.key),
                let value = yaml_document_get_node(&document, current.pointee.value)
            else { break }
            let line = Int(key.pointee.start_mark.line) + 1
            guard key.pointee.type == YAML_SCALAR_NODE else {
                throw YAMLError(line: line, "a key must be a word")
            }
            let name = self.text(of: key)
            left -= name.utf8.count
            guard names.insert(name).inserted else {
                throw YAMLError(line: line, isDuplicateKey: true, "'\(name)' is given twice")
            }
            let child = try self.node(value, &document, depth: depth + 1, left: &left)
            if name == "<<", case .map(let inherited) = child.content {
                merged = inherited
            } else {
                entries.append(YAMLNode.Entry(key: name, line: line, value: child))
            }
            pair = current + 1
        }
        return entries + merged.filter { !names.contains($0.key) }
    }

    private static func text(of pointer: UnsafeMutablePointer<yaml_node_t>) -> String {
        let scalar = pointer.pointee.data.scalar
        return String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
    }
}

/// A YAML value with its line number.
package struct YAMLNode: Equatable, Sendable {
    package indirect enum Content: Equatable, Sendable {
        /// The text without quotes; empty for a missing value.
        case scalar(String)
        case list([YAMLNode])
        /// In the order of the file.
        case map([Entry])
    }

    package struct Entry: Equatable, Sendable {
        package var key: String
        /// Starting with 1.
        package var line: Int
        package var value: YAMLNode

        package init(key: String, line: Int, value: YAMLNode) {
            self.key = key
            self.line = line
            self.value = value
        }
    }

    package var content: Content
    /// Starting with 1.
    package var line: Int
    /// Whether the value is missing, or is `null` or `~` without quotes.
    package var isNull = false

    package init(_ content: Content, line: Int) {
        self.content = content
        self.line = line
    }

    /// Nil for a list or a map.
    package var scalar: String? { if case .scalar(let text) = self.content { text } else { nil } }

    /// The value of a key of a map; nil if it is missing or null.
    package subscript(key: String) -> YAMLNode? {
        guard case .map(let entries) = self.content else { return nil }
        return entries.first { $0.key == key && !$0.value.isNull }?.value
    }
}

/// A fault in a YAML file.
package struct YAMLError: Error, Equatable, Sendable {
    /// Starting with 1.
    package var line: Int
    package var isDuplicateKey: Bool
    package var message: String

    package init(line: Int, isDuplicateKey: Bool = false, _ message: String) {
        self.line = line
        self.isDuplicateKey = isDuplicateKey
        self.message = message
    }
}
