/// The layouts of Apus's own values in one schema file. Swift code declares the types, and only their codecs are generated.
package struct ValueSchema {
    /// The lines that the generated file begins with.
    var imports: [String] = []
    var values: [ValueDefinition] = []

    package init(_ text: String) throws(SchemaError) {
        var lines = SchemaLine.all(in: text)[...]
        while let line = lines.popFirst() {
            if line.words.prefix(2).contains("import") {
                self.imports.append(line.words.joined(separator: " "))
            } else {
                self.values.append(try ValueDefinition(line, body: &lines))
            }
        }
    }

    /// The changes since `promised` that its readers or writers would not understand.
    package func problems(since promised: ValueSchema) -> [String] {
        promised.values.flatMap { old -> [String] in
            guard let new = self.values.first(where: { $0.name == old.name }) else {
                return ["\(old.name) was removed"]
            }
            guard new.form == old.form, new.fields.starts(with: old.fields), new.cases.starts(with: old.cases) else {
                return ["\(old.name) has another layout"]
            }
            if new.cases.count > old.cases.count, old.cases.contains(where: \.isFallback) {
                return ["\(old.name) has a new case, which earlier releases read as the default case"]
            }
            return new.fields.dropFirst(old.fields.count).filter { !new.mayGain($0) }.map {
                "\(old.name).\($0.name) is new, and earlier releases do not write it"
            }
        }
    }
}

/// The layout of a structure, which has fields, or of an enumeration, which has cases.
struct ValueDefinition {
    enum Kind: String {
        case part, config, json
    }

    /// What determines the bytes besides the fields and cases.
    struct Form: Equatable {
        var kind: Kind
        var version: Int16?
        /// The type, or the JSON member, that tells the cases apart.
        var selector: String?
        var isArray = false
    }

    struct Case: Equatable {
        var constructor: Constructor
        /// The Swift literal that selects the case.
        var code: String
        /// Whether all unknown codes select the case too.
        var isFallback: Bool
        var fields: [ValueField] = []
    }

    /// An initializer or a case, as in `move(_:link:)`. It takes the first fields as its arguments.
    struct Constructor: Equatable {
        var name: Substring
        var labels: [Substring]

        init(_ text: Substring) {
            self.name = text.prefix { $0 != "(" }
            self.labels = text.dropFirst(self.name.count).split { "(:)".contains($0) }
        }
    }

    var name: String
    var form: Form
    var initializer: Constructor?
    var isChecked = false
    var fields: [ValueField] = []
    var cases: [Case] = []

    init(_ line: SchemaLine, body lines: inout ArraySlice<SchemaLine>) throws(SchemaError) {
        var words = Words(line.words, line: line.number)
        guard let kind = Kind(rawValue: String(try words.next("a kind"))) else {
            throw words.error("unknown kind of value")
        }
        self.form = Form(kind: kind)
        self.name = String(try words.next("a name"))
        while let word = words.next() {
            switch word {
            case "version": self.form.version = try words.number("a version")
            case "by": self.form.selector = String(try words.next("a selector"))
            case "array" where kind == .json: self.form.isArray = true
            case "checked" where kind == .json: self.isChecked = true
            case _ where word.hasPrefix("init("): self.initializer = Constructor(word)
            default: throw words.error("unknown attribute \(word)")
            }
        }
        guard line.opens == (self.form.version != nil) else {
            throw words.error("a version and a body need each other")
        }
        if self.form.isArray, self.form.version != 0 { throw words.error("an array has no place for a version") }
        while let inner = try line.nextOfBody(in: &lines) {
            if self.form.selector == nil {
                self.fields.append(try ValueField(inner, of: kind))
            } else {
                self.cases.append(try self.parseCase(inner, body: &lines))
            }
        }
        let keys = self.fields.map { $0.tag.map { "\($0)" } ?? $0.key } + self.cases.map(\.code)
        guard Set(keys).count == keys.count else { throw words.error("\(self.name) repeats a key, a tag or a code") }
    }

    /// Whether a released layout can grow by this field.
    func mayGain(_ field: ValueField) -> Bool {
        self.form.kind == .json ? !self.form.isArray && !field.isRequired : field.tag != nil
    }

    private func parseCase(_ line: SchemaLine, body lines: inout ArraySlice<SchemaLine>) throws(SchemaError) -> Case {
        var words = Words(line.words, line: line.number)
        let keyword = words.next()
        guard keyword == "case" || keyword == "default" else { throw words.error("expected `case code name`") }
        let code = String(try words.next("a code"))
        var parsed = Case(
            constructor: Constructor(try words.next("a name")), code: code, isFallback: keyword == "default")
        while let inner = try line.nextOfBody(in: &lines) {
            parsed.fields.append(try ValueField(inner, of: self.form.kind))
        }
        guard parsed.fields.allSatisfy({ $0.tag == nil }) else { throw words.error("only structures have tags") }
        return parsed
    }
}

/// A property of a structure, or an associated value of a case. Its type and its default are Swift text.
struct ValueField: Equatable {
    var name: String
    var type: String
    /// The name of its JSON member.
    var key: String
    var coding: Substring?
    var defaultText: Substring?
    var minimum: Int16?
    var tag: Int16?
    var isAppended = false

    init(_ line: SchemaLine, of kind: ValueDefinition.Kind) throws(SchemaError) {
        var words = Words(line.words, line: line.number)
        let label = try words.next("a field")
        guard label.hasSuffix(":"), !line.opens else { throw words.error("expected `name: Type`") }
        self.name = String(label.dropLast())
        self.key = self.name
        self.type = String(try words.next("a type"))
        while let word = words.next() {
            switch word {
            case "as": self.coding = try words.next("a coding")
            case "=": self.defaultText = try words.next("a default")
            case "min": self.minimum = try words.number("a minimum")
            case "key" where kind == .json: self.key = String(try words.next("a key"))
            case "tag" where kind != .json: self.tag = try words.number("a tag")
            case "appended" where kind != .json: self.isAppended = true
            default: throw words.error("unknown attribute \(word)")
            }
        }
        if kind == .json, self.key == "layout" { throw words.error("the member `layout` holds the version") }
        if self.tag != nil, self.isRequired || self.coding != nil || self.isAppended {
            throw words.error("a tagged field must be optional or have a default, without `as` and `appended`")
        }
    }

    var isOptional: Bool { self.type.hasSuffix("?") }
    var isRequired: Bool { !self.isOptional && self.defaultText == nil }

    /// For `logs[].skipped`, which has a value for each element of an earlier field: `logs` and `.skipped`.
    var column: (array: Substring, member: Substring)? {
        let parts = self.name.split { "[]".contains($0) }
        return parts.count == 2 ? (parts[0], parts[1]) : nil
    }
}

extension SchemaLine {
    /// Takes the next line between the braces of this line; nil at their end, and if this line opens none.
    fileprivate func nextOfBody(in lines: inout ArraySlice<SchemaLine>) throws(SchemaError) -> SchemaLine? {
        guard self.opens else { return nil }
        guard let line = lines.popFirst() else { throw SchemaError("the closing brace is missing", line: self.number) }
        return line.words == ["}"] ? nil : line
    }
}
