package import Core

/// An invalid partitioning, or a file or value of a table that cannot be read.
package struct IcebergError: Error, Hashable, Sendable, CustomStringConvertible {
    package var code: Code
    package var message: String

    package enum Code: Hashable, Sendable {
        case invalidPartitioning
        case damaged
    }

    package init(code: Code, message: String) {
        self.code = code
        self.message = message
    }

    init(invalid name: String) {
        self.init(code: .damaged, message: "'\(name)' is missing or invalid in the table's metadata")
    }

    package var description: String { self.message }
}

private struct InvalidJSON: JSONFailure {
    let fault: JSONFault

    func inside(element index: Int) -> InvalidJSON { self }

    func inside(member name: String) -> InvalidJSON { self }
}

extension JSONValue {
    /// Parses a text with as many levels as the schema of a table can have.
    package init(deep bytes: [UInt8]) throws(IcebergError) {
        var reader = JSONReader<InvalidJSON>(bytes, dialect: .deep)
        do {
            self = try reader.value()
            try reader.finish()
        } catch {
            throw IcebergError(
                code: .damaged, message: "the table's metadata is not valid JSON at byte \(error.fault.position)")
        }
    }

    static func id(_ id: Int32) -> JSONValue { .integer(Int64(id)) }

    static func members(of texts: [String: String]) -> [Member] {
        let members: [Member] = texts.map { Member(name: $0.key, value: .string($0.value)) }
        return members.sorted { $0.name < $1.name }
    }

    // These read a member that must exist. Numbers are not negative, and leave room to count on.

    func id(at name: String) throws(IcebergError) -> Int32 {
        guard let id = Int32(exactly: try self.long(at: name)), id < 1 << 30 else { throw IcebergError(invalid: name) }
        return id
    }

    func long(at name: String) throws(IcebergError) -> Int64 {
        guard let number = self[name]?.integer, number.isExactCount else { throw IcebergError(invalid: name) }
        return number
    }

    func text(at name: String) throws(IcebergError) -> String {
        guard let text = self[name]?.string else { throw IcebergError(invalid: name) }
        return text
    }

    func elements(at name: String) throws(IcebergError) -> [JSONValue] {
        guard let elements = self[name]?.array else { throw IcebergError(invalid: name) }
        return elements
    }

    func texts(at name: String) throws(IcebergError) -> [String: String] {
        guard case .object(let members)? = self[name] else { throw IcebergError(invalid: name) }
        var texts: [String: String] = [:]
        for member in members {
            guard let text = member.value.string else { throw IcebergError(invalid: name) }
            texts[member.name] = text
        }
        return texts
    }
}

extension Int64 {
    /// Whether the number is not negative, and survives a reader that parses JSON into doubles.
    var isExactCount: Bool { self >= 0 && self < 1 << 53 }
}
