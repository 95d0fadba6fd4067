import Core

/// The names that one file can see, as a tree of scopes. A symbol is an index, and `root` is the outermost scope.
struct SymbolTable {
    private var symbols = [Symbol(parent: 0, name: "", kind: .package, fullNameSize: 0)]
    private var children: [Key: Int] = [:]
    /// Whether a name that is declared twice is an error.
    var refusesDuplicates = false

    static let root = 0
    /// Without a limit, one long name of a package would be repeated for each of many types.
    static let fullNameBytesMax = 1024

    enum Kind {
        case package, message, enumeration, service, extensionField
        /// A field, a oneof, an enum's value or a method.
        case member
    }

    private struct Symbol {
        let parent: Int
        let name: String
        var kind: Kind
        let fullNameSize: Int
    }

    private struct Key: Hashable {
        let parent: Int
        let name: String
    }

    /// Adds all names of a file, and returns the scope of its package.
    mutating func declare(_ file: ProtoFile) throws(SchemaError) -> Int {
        let parts = file.package.isEmpty ? [] : file.package.nameParts
        guard parts.count <= SchemaLimits.depthMax else { throw file.packagePosition.tooDeep }
        var scope = Self.root
        for part in parts { scope = try self.add(part, .package, in: scope, at: file.packagePosition) }
        try self.declare(file.members, in: scope, depth: 1)
        for service in file.services {
            let inner = try self.add(service.name, .service, in: scope, at: service.position)
            for method in service.methods { try self.add(method.name, .member, in: inner, at: method.position) }
        }
        return scope
    }

    private mutating func declare(_ members: Members, in scope: Int, depth: Int) throws(SchemaError) {
        for message in members.messages {
            guard depth <= SchemaLimits.depthMax else { throw message.position.tooDeep }
            let inner = try self.add(message.name, .message, in: scope, at: message.position)
            try self.declare(message.members, in: inner, depth: depth + 1)
            for field in message.fields { try self.add(field.name, .member, in: inner, at: field.position) }
            for oneof in message.oneofs { try self.add(oneof.name, .member, in: inner, at: oneof.position) }
        }
        for enumeration in members.enums {
            try self.add(enumeration.name, .enumeration, in: scope, at: enumeration.position)
            // As in C++, the values are in the scope that contains the enum.
            for value in enumeration.values { try self.add(value.name, .member, in: scope, at: value.position) }
        }
        for field in members.extensions { try self.add(field.name, .extensionField, in: scope, at: field.position) }
    }

    @discardableResult
    private mutating func add(_ name: String, _ kind: Kind, in scope: Int, at position: Position) throws(SchemaError)
        -> Int
    {
        let key = Key(parent: scope, name: name)
        if let existing = self.children[key] {
            let old = self.symbols[existing].kind
            guard !self.refusesDuplicates || kind == .package && old == .package else {
                throw position.error("'\(self.fullName(of: existing).excerpt)' is already defined")
            }
            if old == .member { self.symbols[existing].kind = kind }
            return existing
        }
        let size = self.symbols[scope].fullNameSize + name.utf8.count + (scope == Self.root ? 0 : 1)
        guard size <= Self.fullNameBytesMax else {
            throw position.error("a full name has more than \(Self.fullNameBytesMax) bytes", code: .tooLarge)
        }
        self.children[key] = self.symbols.count
        self.symbols.append(Symbol(parent: scope, name: name, kind: kind, fullNameSize: size))
        return self.symbols.count - 1
    }

    func kind(of symbol: Int) -> Kind { self.symbols[symbol].kind }

    /// The scope of a declared message or service.
    func scope(_ name: String, in parent: Int) -> Int { self.children[Key(parent: parent, name: name)] ?? parent }

    func fullName(of symbol: Int) -> String {
        var parts: [String] = []
        var current = symbol
        while current != Self.root {
            parts.append(self.symbols[current].name)
            current = self.symbols[current].parent
        }
        return parts.reversed().joined(separator: ".")
    }

    /// Searches from a scope outwards, or only the root if the name starts with a dot.
    ///
    /// - Parameter isStrict: whether the search ends in the first scope that has the first part of the name, as in
    ///   protoc. A schema that was imported from another registry may depend on a search that goes on.
    func resolve(_ name: String, from scope: Int, kinds: [Kind], isStrict: Bool) -> Int? {
        var parts = name.nameParts[...]
        var scope = scope
        if parts.first == "" {
            parts = parts.dropFirst()
            scope = Self.root
        }
        guard let first = parts.popFirst() else { return nil }
        while true {
            if let start = self.children[Key(parent: scope, name: first)] {
                if let found = self.descend(parts, from: start), kinds.contains(self.kind(of: found)) { return found }
                let isScope = self.kind(of: start) != .member && self.kind(of: start) != .extensionField
                if isStrict, isScope, !parts.isEmpty { return nil }
            }
            guard scope != Self.root else { return nil }
            scope = self.symbols[scope].parent
        }
    }

    private func descend(_ parts: ArraySlice<String>, from start: Int) -> Int? {
        var symbol = start
        for part in parts {
            guard let child = self.children[Key(parent: symbol, name: part)] else { return nil }
            symbol = child
        }
        return symbol
    }
}
