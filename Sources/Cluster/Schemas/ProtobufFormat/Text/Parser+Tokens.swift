import Core

/// Names, literals and options.
extension Parser {
    mutating func advance() throws(SchemaError) { self.token = try self.lexer.next() }

    /// The text of the token after the current one.
    func following() throws(SchemaError) -> String {
        var lexer = self.lexer
        return try lexer.next().text
    }

    mutating func take(_ text: String) throws(SchemaError) -> Bool {
        guard self.token.text == text else { return false }
        try self.advance()
        return true
    }

    mutating func expect(_ text: String) throws(SchemaError) {
        guard try self.take(text) else { throw self.expected("'\(text)'") }
    }

    func expected(_ what: String) -> SchemaError {
        let found =
            switch self.token.kind {
            case .end: "the end of the text"
            case .string: "a string"
            case .identifier, .number, .symbol: "'\(self.token.text.excerpt)'"
            }
        return self.token.position.error("expected \(what), found \(found)")
    }

    /// Skips empty statements and the closing brace. Returns whether a statement of the block follows.
    mutating func hasStatement() throws(SchemaError) -> Bool {
        while try self.take(";") {}
        guard self.token.kind != .end else { throw self.expected("'}'") }
        return try !self.take("}")
    }

    mutating func identifier() throws(SchemaError) -> String {
        guard self.token.kind == .identifier else { throw self.expected("a name") }
        let name = self.token.text
        try self.advance()
        return name
    }

    mutating func dottedName() throws(SchemaError) -> String {
        var name = try self.identifier()
        while try self.take(".") { name += "." + (try self.identifier()) }
        return name
    }

    mutating func typeName() throws(SchemaError) -> TypeName {
        let prefix = try self.take(".") ? "." : ""
        return TypeName(written: prefix + (try self.dottedName()))
    }

    mutating func integer(in range: ClosedRange<Int>) throws(SchemaError) -> Int {
        let position = self.token.position
        let sign = try self.take("-") ? "-" : ""
        guard self.token.kind == .number else { throw self.expected("a number") }
        guard let value = OptionValue.word(sign + self.token.text).integer, let number = Int(exactly: value),
            range.contains(number)
        else { throw position.error("expected an integer from \(range.lowerBound) to \(range.upperBound)") }
        try self.advance()
        return number
    }

    /// Joins adjacent literals.
    mutating func stringBytes() throws(SchemaError) -> [UInt8] {
        guard self.token.kind == .string else { throw self.expected("a string") }
        var bytes: [UInt8] = []
        while self.token.kind == .string {
            bytes += self.token.content
            try self.advance()
        }
        return bytes
    }

    mutating func string() throws(SchemaError) -> String {
        let position = self.token.position
        guard let text = String(validating: try self.stringBytes(), as: UTF8.self) else {
            throw position.error("the string is not UTF-8")
        }
        return text
    }

    mutating func optionStatement() throws(SchemaError) -> Option {
        try self.expect("option")
        let option = try self.option()
        try self.expect(";")
        return option
    }

    /// Reads options in brackets, if there are any.
    mutating func bracketedOptions() throws(SchemaError) -> Options {
        var options = Options()
        guard try self.take("[") else { return options }
        repeat { options.written.append(try self.option()) } while try self.take(",")
        try self.expect("]")
        return options
    }

    private mutating func option() throws(SchemaError) -> Option {
        var name: [Option.NamePart] = []
        repeat {
            guard name.count < SchemaLimits.depthMax else { throw self.token.position.tooDeep }
            if try self.take("(") {
                name.append(.extension(try self.typeName().written))
                try self.expect(")")
            } else {
                name.append(.field(try self.identifier()))
            }
        } while try self.take(".")
        try self.expect("=")
        // protoc allows a list only inside an aggregate. Its meaning is clear here too, so it is accepted.
        return Option(name: name, value: try self.valueOrList(depth: name.count))
    }

    private mutating func valueOrList(depth: Int) throws(SchemaError) -> OptionValue {
        guard try self.take("[") else { return try self.value(depth: depth) }
        var values: [OptionValue] = []
        if self.token.text != "]" {
            repeat { values.append(try self.value(depth: depth)) } while try self.take(",")
        }
        try self.expect("]")
        return .list(values)
    }

    private mutating func value(depth: Int) throws(SchemaError) -> OptionValue {
        if self.token.kind == .string { return .string(try self.stringBytes()) }
        if try self.take("{") { return try self.aggregate(until: "}", depth: depth + 1) }
        if try self.take("<") { return try self.aggregate(until: ">", depth: depth + 1) }
        return try self.word()
    }

    mutating func word() throws(SchemaError) -> OptionValue {
        let isNegative = try self.take("-")
        if !isNegative { _ = try self.take("+") }
        guard self.token.kind == .identifier || self.token.kind == .number else { throw self.expected("a value") }
        let word = (isNegative ? "-" : "") + self.token.text
        try self.advance()
        return .word(word)
    }

    /// Source: protobuf.dev, "Text Format Language Specification".
    private mutating func aggregate(until end: String, depth: Int) throws(SchemaError) -> OptionValue {
        guard depth <= SchemaLimits.depthMax else { throw self.token.position.tooDeep }
        var members: [Option] = []
        while try !self.take(end) {
            let name: Option.NamePart
            if try self.take("[") {
                var path = try self.dottedName()
                while try self.take("/") { path += "/" + (try self.dottedName()) }
                try self.expect("]")
                name = .extension(path)
            } else {
                name = .field(try self.identifier())
            }
            if !["{", "<", "["].contains(self.token.text) { try self.expect(":") }
            members.append(Option(name: [name], value: try self.valueOrList(depth: depth)))
            if try !self.take(",") { _ = try self.take(";") }
        }
        return .aggregate(members)
    }
}
