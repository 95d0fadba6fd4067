extension ValueSchema {
    /// The Swift file with the codecs.
    package var source: String {
        SwiftSource.file { source in
            for line in self.imports { source.line(line) }
            for value in self.values {
                source.line("")
                ValueRenderer(value: value).render(into: &source)
            }
        }
    }
}

/// Writes the conformance of one type to `ReportPart`, `ConfigPart` or `StoredValue`.
private struct ValueRenderer {
    let value: ValueDefinition

    private var isJSON: Bool { self.value.form.kind == .json }

    func render(into source: inout SwiftSource) {
        let conformance = self.isJSON ? "StoredValue" : self.value.form.kind == .config ? "ConfigPart" : "ReportPart"
        let opening = "extension \(self.value.name): \(conformance)"
        guard let version = self.value.form.version else { return source.line("\(opening) {}") }
        source.block(opening) { source in
            if self.isJSON {
                source.block("package init?(json: JSONValue)") { self.decodeJSON(version: version, into: &$0) }
                source.block("package var json: JSONValue", self.encode)
            } else {
                if version > 0 { source.line("package static var layoutVersion: Int8 { \(version) }") }
                source.block("package init(from reader: inout PartReader) throws(DecodeError)", self.decode)
                source.block("package func encode(into writer: inout PartWriter)", self.encode)
            }
        }
    }

    // MARK: Decoding

    private func decodeJSON(version: Int16, into source: inout SwiftSource) {
        if self.value.form.isArray {
            source.line("guard let json = json.namingElements(\(self.value.fields.map(\.key))) else { return nil }")
        }
        source.line("guard json.layoutVersion == \(version) else { return nil }")
        self.decode(into: &source)
        if self.value.isChecked { source.line("guard self.checkDecoded() else { return nil }") }
    }

    private func decode(into source: inout SwiftSource) {
        if let selector = self.value.form.selector { return self.decodeCases(by: selector, into: &source) }
        let count = self.value.initializer?.labels.count ?? 0
        for field in self.value.fields.prefix(count) { self.read(field, to: "let ", into: &source) }
        if let initializer = self.value.initializer { source.line("self" + initializer.call(self.value.fields)) }
        for field in self.value.fields.dropFirst(count) { self.read(field, to: "self.", into: &source) }
    }

    private func decodeCases(by selector: String, into source: inout SwiftSource) {
        source.line(self.isJSON ? "switch json.text(\"\(selector)\") {" : "switch try \(selector)(from: &reader) {")
        for choice in self.value.cases {
            source.line(choice.isFallback ? "default:" : "case \(choice.code):")
            source.indented { source in
                for field in choice.fields {
                    let hasColumn = choice.fields.contains { $0.column?.array == field.name[...] }
                    self.read(field, to: field.column != nil ? "" : hasColumn ? "var " : "let ", into: &source)
                }
                source.line("self = " + choice.constructor.call(choice.fields))
            }
        }
        if !self.value.cases.contains(where: \.isFallback) {
            source.line(self.isJSON ? "default: return nil" : "default: throw reader.unknownLayout")
        }
        source.line("}")
    }

    /// - Parameter prefix: what precedes the name of the field in the assignment.
    private func read(_ field: ValueField, to prefix: String, into source: inout SwiftSource) {
        var decoded = self.expression(reading: field)
        if self.isJSON, field.isRequired {
            source.line("guard let \(field.name) = \(decoded) else { return nil }")
            if prefix == "let ", field.minimum == nil { return }
            decoded = field.name
        }
        if let minimum = field.minimum { decoded = "Swift.max(\(minimum), \(decoded))" }
        source.when(field.isAppended ? "!reader.isAtEnd" : nil) { source in
            guard let (array, member) = field.column else { return source.line("\(prefix)\(field.name) = \(decoded)") }
            source.block("for index in 0..<(try reader.count())") { source in
                source.line("let value = \(decoded)")
                source.line("if index < \(prefix)\(array).count { \(prefix)\(array)[index]\(member) = value }")
            }
        }
    }

    private func expression(reading field: ValueField) -> String {
        if self.isJSON {
            let member =
                "json.\(field.coding ?? "value")(\"\(field.key)\") as \(field.type)\(field.isOptional ? "" : "?")"
            return field.defaultText.map { "(\(member)) ?? \($0)" } ?? member
        }
        if let tag = field.tag {
            return
                "try reader.tagged(\"\(self.value.name).\(tag)\", or: \(field.defaultText ?? "nil") as \(field.type))"
        }
        return field.coding.map { "try reader.\($0)() as \(field.type)" } ?? "try \(field.type)(from: &reader)"
    }

    // MARK: Encoding

    private func encode(into source: inout SwiftSource) {
        guard let selector = self.value.form.selector else {
            return self.write(self.value.fields, of: "self.", into: &source)
        }
        source.line("switch self {")
        for choice in self.value.cases {
            source.line("case \(choice.fields.isEmpty ? "" : "let ")\(choice.constructor.call(choice.fields)):")
            let code =
                self.isJSON
                ? "\"\(selector)\": .string(\(choice.code))," : "(\(choice.code) as \(selector)).encode(into: &writer)"
            source.indented { self.write(choice.fields, of: "", after: code, into: &$0) }
        }
        source.line("}")
    }

    private func write(
        _ fields: [ValueField], of owner: String, after code: String? = nil, into source: inout SwiftSource
    ) {
        guard self.isJSON else {
            if let code { source.line(code) }
            for field in fields { self.writeBytes(field, of: owner, into: &source) }
            return
        }
        source.line(self.value.form.isArray ? ".array([" : ".object([")
        source.indented { source in
            if let version = self.value.form.version, version > 0 { source.line("\"layout\": .integer(\(version)),") }
            if let code { source.line(code) }
            for field in fields {
                let json = field.isOptional ? "Stored.value(\(owner)\(field.name))" : "\(owner)\(field.name).json"
                source.line(self.value.form.isArray ? "\(json)," : "\"\(field.key)\": \(json),")
            }
        }
        source.line("])")
    }

    private func writeBytes(_ field: ValueField, of owner: String, into source: inout SwiftSource) {
        guard let (array, member) = field.column else {
            return source.line(self.statement(writing: owner + field.name, as: field))
        }
        let element = field.defaultText.map { "(element\(member) ?? \($0))" } ?? "element\(member)"
        source.line("writer.put(count: \(owner)\(array).count)")
        source.line("for element in \(owner)\(array) { \(self.statement(writing: element, as: field)) }")
    }

    /// With the cast, the compiler refuses a property whose type differs from the schema's.
    private func statement(writing expression: String, as field: ValueField) -> String {
        let typed = "\(expression) as \(field.type)"
        if let tag = field.tag { return "writer.put(\(typed), tagged: \"\(self.value.name).\(tag)\")" }
        return field.coding.map { "writer.put(\($0): \(typed))" } ?? "(\(typed)).encode(into: &writer)"
    }
}

extension ValueDefinition.Constructor {
    /// `.move(topics, link: link)`, which is both an expression and a pattern.
    fileprivate func call(_ fields: [ValueField]) -> String {
        let arguments = zip(self.labels, fields).map { $0 == "_" ? $1.name : "\($0): \($1.name)" }
        return arguments.isEmpty ? ".\(self.name)" : ".\(self.name)(\(arguments.joined(separator: ", ")))"
    }
}
