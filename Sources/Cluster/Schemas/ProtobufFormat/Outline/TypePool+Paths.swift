extension TypePool {
    /// A path with the JSON name of each field; nil if no record of the type can have the path.
    func jsonPath(_ path: [String], in root: MessageType) -> [String]? {
        var names: [String] = []
        var rest = path[...]
        var current: MessageType? = root
        while let name = rest.first {
            guard let type = current else { return nil }
            if type.wellKnown != nil { return type.isOpen ? names + Array(rest) : nil }
            guard var field = self.field(named: name, of: type) else { return nil }
            names.append(field.jsonName)
            rest.removeFirst()
            if let entry = self.entry(of: field), let key = rest.popFirst() {
                names.append(key)
                field = entry.fields[1]
            }
            current = field.kind.scalar == nil ? self.message(named: field.typeName) : nil
        }
        return names
    }
}

extension MessageType {
    /// Whether the record decides which members the JSON has.
    fileprivate var isOpen: Bool {
        switch self.wellKnown {
        case .any, .value: true
        case .singleField: self.fields[0].isRepeated
        case .timestamp, .duration, .fieldMask, nil: false
        }
    }
}
