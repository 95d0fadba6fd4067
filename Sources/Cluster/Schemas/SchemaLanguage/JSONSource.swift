import Configuration
import Core

/// The JSON text of a schema as an editor saves it. Lines are counted only for a refusal, by reading the text again.
struct JSONSource {
    /// Without a byte order mark. Comments are replaced by spaces, but keep their line ends.
    private var bytes: [UInt8]

    /// Ends a reading at the byte that was sought.
    private struct Stop: JSONFailure {
        let position: Int
        var cause = "invalid JSON"

        init(fault: JSONFault) { self.position = fault.position }

        func inside(element index: Int) -> Stop { self }

        func inside(member name: String) -> Stop { self }
    }

    /// - Parameter allowsComments: whether the two kinds of comments of Java may stand wherever space may.
    init(_ text: String, allowsComments: Bool) {
        self.bytes = FileText.withoutMarks(text.utf8)
        if allowsComments { self.blankComments() }
    }

    /// - Throws: `invalidSchema` with the line, or `tooLarge`.
    func parse() throws(SchemaError) -> ExactJSON {
        do {
            return try ExactJSON(self.bytes, else: .invalidSchema)
        } catch {
            guard error.code == .invalidSchema, let stop = self.firstStop(seeking: nil) else { throw error }
            throw SchemaError(.invalidSchema, "line \(self.line(at: stop.position)): \(stop.cause)")
        }
    }

    /// The line in which a value begins, from 1.
    ///
    /// - Parameter path: the names of the members and the indexes of the elements that lead to the value.
    func line(of path: [String]) -> Int { self.line(at: self.firstStop(seeking: path[...])?.position ?? 0) }

    /// A line ends with LF, CR or both.
    private func line(at position: Int) -> Int {
        var line = 1
        var previous: UInt8 = 0
        for byte in self.bytes.prefix(position) {
            if byte == 0x0D || (byte == 0x0A && previous != 0x0D) { line += 1 }
            previous = byte
        }
        return line
    }

    /// The first fault, or the value at the path.
    private func firstStop(seeking path: ArraySlice<String>?) -> Stop? {
        var reader = JSONReader<Stop>(self.bytes, dialect: .deep)
        do {
            try Self.read(&reader, seeking: path)
            try reader.finish()
            return nil
        } catch {
            return error
        }
    }

    private static func read(_ reader: inout JSONReader<Stop>, seeking path: ArraySlice<String>?) throws(Stop) {
        func rest(after step: String) -> ArraySlice<String>? {
            path?.first.map { ExactText($0) } == ExactText(step) ? path?.dropFirst() : nil
        }
        if path?.isEmpty == true { try Self.stop(&reader, because: "the value is found") }
        switch try reader.peek() {
        case .null, .boolean, .number, .string: try reader.skip()
        case .array:
            var index = 0
            try reader.elements { reader throws(Stop) in
                try Self.read(&reader, seeking: rest(after: String(index)))
                index += 1
            }
        case .object:
            var names: Set<ExactText> = []
            try reader.members { name, reader throws(Stop) in
                if !names.insert(ExactText(name)).inserted {
                    try Self.stop(&reader, because: SyntaxError.repeated(name).schemaError(.invalidSchema).message)
                }
                try Self.read(&reader, seeking: rest(after: name))
            }
        }
    }

    /// A reader tells its position only in a fault, and `finish` causes a fault before any value.
    private static func stop(_ reader: inout JSONReader<Stop>, because cause: String) throws(Stop) {
        do {
            try reader.finish()
        } catch {
            var stop = error
            stop.cause = cause
            throw stop
        }
    }

    // MARK: - Comments

    private mutating func blankComments() {
        var position = 0
        var isInString = false
        while position < self.bytes.count {
            let byte = self.bytes[position]
            if byte == UInt8(ascii: "\"") { isInString.toggle() }
            guard !isInString, byte == UInt8(ascii: "/") else {
                position += byte == UInt8(ascii: "\\") ? 2 : 1
                continue
            }
            // A slash that begins no complete comment stays, so that the JSON is refused in its line.
            guard let end = self.endOfComment(at: position) else { return }
            for index in position..<end where !self.bytes[index].isJSONSpace { self.bytes[index] = 0x20 }
            position = end
        }
    }

    private func endOfComment(at start: Int) -> Int? {
        let rest = self.bytes[start...]
        if rest.starts(with: "//".utf8) { return rest.firstIndex { $0 == 0x0A || $0 == 0x0D } ?? rest.endIndex }
        guard rest.starts(with: "/*".utf8) else { return nil }
        return rest.indices.dropFirst(2).first { rest[$0...].starts(with: "*/".utf8) }.map { $0 + 2 }
    }
}
