import ApusCore
import SchemaLanguage

/// Checks whether one file reads the data of another, by the rules of Confluent's registry. Messages match by name and
/// fields by number. A queue replaces recursion, because a chain of types can be as long as the file.
struct Compatibility {
    private let readerPool: TypePool
    private let writerPool: TypePool
    private var queue: [(reader: MessageType, writer: MessageType)] = []
    private var queued: Set<String> = []
    private var reasons: [String] = []

    private init(reader: LinkedFile, writer: LinkedFile) {
        self.readerPool = reader.makePool()
        self.writerPool = writer.makePool()
    }

    static func conflicts(reader: LinkedFile, writer: LinkedFile, _ budget: inout Budget) throws(SchemaError)
        -> [String]
    {
        try budget.spend()
        guard reader.file.package == writer.file.package else {
            return ["the package is '\(reader.file.package)' in the reader and '\(writer.file.package)' in the writer"]
        }
        var check = Compatibility(reader: reader, writer: writer)
        for name in writer.types.messageNames where writer.types.messages[name]?.isMapEntry == false {
            try budget.spend()
            if reader.types.messages[name] == nil {
                check.report(name, "the reader lacks this message of the writer")
            } else {
                check.enqueue(name)
            }
        }
        var index = 0
        while index < check.queue.count, check.reasons.count < SchemaLimits.conflictsMax {
            try check.compare(check.queue[index].reader, check.queue[index].writer, &budget)
            index += 1
        }
        return check.reasons
    }

    private mutating func report(_ place: String, _ cause: String) {
        if self.reasons.count < SchemaLimits.conflictsMax { self.reasons.append("\(place): \(cause)") }
    }

    private mutating func report(_ field: LinkedField, of type: MessageType, _ cause: String) {
        self.report("\(type.name).\(field.name) (field \(field.number))", cause)
    }

    private mutating func enqueue(_ name: String) {
        guard self.queued.insert(name).inserted, let reader = self.readerPool.message(named: name),
            let writer = self.writerPool.message(named: name)
        else { return }
        self.queue.append((reader, writer))
    }

    private mutating func compare(_ reader: MessageType, _ writer: MessageType, _ budget: inout Budget)
        throws(SchemaError)
    {
        try budget.spend(1 + reader.fields.count + writer.fields.count)
        let oneofs = Set(reader.fields.compactMap(\.oneof))
        for field in writer.fields where reader.byNumber[field.number] == nil {
            if field.label == .required {
                self.report(field, of: writer, "the reader lacks this required field of the writer")
            } else if let oneof = field.oneof, oneofs.contains(oneof) {
                self.report(field, of: writer, "the reader lacks this member of the writer's oneof '\(oneof.excerpt)'")
            }
        }
        // For each oneof of the reader, the writer's field for the first member that both have.
        var firstMembers: [String: LinkedField] = [:]
        for field in reader.fields {
            guard let written = writer.byNumber[field.number] else {
                if field.label == .required {
                    self.report(field, of: reader, "the reader requires this field, which the writer lacks")
                }
                continue
            }
            if let cause = self.conflict(field, written) { self.report(field, of: reader, cause) }
            guard let oneof = field.oneof else { continue }
            if let first = firstMembers[oneof] {
                guard first.oneof == nil || first.oneof != written.oneof else { continue }
                let cause = "it shares a oneof with field \(first.number) in the reader, but the writer can set both"
                self.report(field, of: reader, cause)
            } else {
                firstMembers[oneof] = written
            }
        }
    }

    private mutating func conflict(_ reader: LinkedField, _ writer: LinkedField) -> String? {
        let readerEntry = self.readerPool.entry(of: reader)
        let writerEntry = self.writerPool.entry(of: writer)
        let isReadable =
            switch (readerEntry, writerEntry) {
            case (nil, nil): self.reads(reader, writer)
            case (let left?, let right?): zip(left.fields, right.fields).allSatisfy { self.reads($0, $1) }
            default: false
            }
        guard isReadable else {
            let readerType = Self.type(of: reader, entry: readerEntry)
            return
                "the type is \(readerType) in the reader and \(Self.type(of: writer, entry: writerEntry)) in the writer"
        }
        guard reader.kind.isNumeric, let left = reader.label, let right = writer.label, left != right else {
            return nil
        }
        return "the field is \(left.rawValue) in the reader and \(right.rawValue) in the writer"
    }

    /// Compares the types of two fields. Two messages of one name are queued, and count as readable here.
    private mutating func reads(_ reader: LinkedField, _ writer: LinkedField) -> Bool {
        if let left = reader.kind.scalar, let right = writer.kind.scalar { return left.family == right.family }
        guard reader.kind == writer.kind, reader.typeName == writer.typeName else { return false }
        self.enqueue(reader.typeName)
        return true
    }

    private static func type(of field: LinkedField, entry: MessageType?) -> String {
        if let entry { return "map<\(entry.fields.map { Self.type(of: $0, entry: nil) }.joined(separator: ", "))>" }
        if case .scalar(let type) = field.kind { return type.keyword }
        return (field.kind == .group ? "group " : "") + field.typeName
    }
}

extension ScalarType {
    /// One type that stands for all that read each other.
    fileprivate var family: ScalarType {
        switch self {
        case .int32, .int64, .uint32, .uint64, .bool: .int64
        case .sint32, .sint64: .sint64
        case .string, .bytes: .bytes
        case .fixed32, .sfixed32: .fixed32
        case .fixed64, .sfixed64: .fixed64
        case .float, .double: self
        }
    }
}
