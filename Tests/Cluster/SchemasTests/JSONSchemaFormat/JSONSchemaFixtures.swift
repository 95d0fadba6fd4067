import Core
import Wire

@testable import Schemas

// The tables write JSON with single quotes. `V4`, `V2019` and `V2020` stand for a `$schema` member.

func jsonText(_ text: String) -> String {
    text.replacing("V4", with: "'$schema':'http://json-schema.org/draft-04/schema#'")
        .replacing("V2019", with: "'$schema':'https://json-schema.org/draft/2019-09/schema'")
        .replacing("V2020", with: "'$schema':'https://json-schema.org/draft/2020-12/schema'")
        .replacing("'", with: "\"")
}

func jsonSchema(_ text: String, imports: [String: JSONSchema] = [:], isNew: Bool = true) throws -> JSONSchema {
    let imports = imports.sorted { $0.key < $1.key }.map { SchemaImport(name: $0.key, schema: $0.value) }
    return try JSONSchema(jsonText(text), imports: imports, isNew: isNew)
}

extension JSONSchema {
    func encoded(_ text: String) throws -> String {
        String(
            decoding: try self.encode(ExactJSON(Array(jsonText(text).utf8), else: .invalidData), as: .first),
            as: UTF8.self)
    }

    func decoded(_ text: String) throws -> String {
        var writer = JSONWriter()
        try self.decode(ByteSlice(Array(text.utf8)), as: .first, into: &writer)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    func conflicts(reading writer: JSONSchema) throws -> [String] {
        var budget = Budget.steps
        return try self.conflicts(reading: writer, &budget)
    }
}
