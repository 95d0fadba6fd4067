import Core

/// Checks whether one file reads the data of another, by the rules of Confluent's registry. Messages match by their names
/// without the package, and fields by number. A queue replaces recursion, because a chain of types can be as long as the file.
struct Compatibility {
    /// Why the reader cannot read all data of the writer.
    private(set) var reasons: [String] = []
    /// The changes from the writer to the reader that the rules allow, but that can alter values.
    private(set) var warnings: [String] = []
    private let readerPool: TypePool
    private let writerPool: TypePool
    private var queue: [(reader: MessageType, writer: MessageType)] = []
    private var queued: Set<Pair> = []

    private struct Pair: Hashable {
        let reader: ObjectIdentifier
        let writer: ObjectIdentifier
    }

    init(reader: LinkedFile, writer: LinkedFile, _ budget: inout Budget) throws(SchemaError) {
        self.readerPool = reader.makePool()
        self.writerPool = writer.makePool()
        try budget.spend()
        guard reader.file.package == writer.file.package else {
            self.reasons = [
                "the package is '\(reader.file.package)' in the reader and '\(writer.file.package)' in the writer"
            ]
            return
        }
        for name in writer.file.members.messageNames {
            try budget.spend()
            let fullName = writer.file.package.qualifying(name)
            self.enqueue(reader.types.messages[fullName], for: fullName)
        }
        var index = 0
        while index < self.queue.count, self.reasons.count < SchemaLimits.conflictsMax {
            let pair = self.queue[index]
            try self.compare(pair.reader, pair.writer, &budget)
            index += 1
        }
    }

    private mutating func report(_ place: String, _ cause: String) {
        if self.reasons.count < SchemaLimits.conflictsMax { self.reasons.append("\(place): \(cause)") }
    }

    private mutating func report(_ field: LinkedField, of type: MessageType, _ cause: String) {
        self.report(Self.place(of: field, in: type), cause)
    }

    private static func place(of field: LinkedField, in type: MessageType) -> String {
        "\(type.name).\(field.name) (field \(field.number))"
    }

    /// Queues the reader's counterpart of a message of the writer, or reports that the reader has none.
    private mutating func enqueue(_ reader: MessageType?, for writerName: String) {
        guard let reader else { return self.report(writerName, "the reader lacks this message of the writer") }
        guard let writer = self.writerPool.message(named: writerName),
            self.queued.insert(Pair(reader: ObjectIdentifier(reader), writer: ObjectIdentifier(writer))).inserted
        else { return }
        self.queue.append((reader, writer))
    }

    private mutating func compare(_ reader: MessageType, _ writer: MessageType, _ budget: inout Budget)
        throws(SchemaError)
    {
        try budget.spend(1 + reader.fields.count + writer.fields.count + writer.nestedNames.count)
        for name in writer.nestedNames {
            self.enqueue(
                self.readerPool.message(named: reader.name.qualifying(name)), for: writer.name.qualifying(name))
        }
        // A oneof may be deleted as a whole. It survives if the reader has its name or any of its members.
        var oneofs = Set(reader.fields.compactMap(\.oneof))
        oneofs.formUnion(reader.fields.compactMap { writer[number: $0.number]?.oneof })
        for field in writer.fields where reader[number: field.number] == nil {
            if field.label == .required {
                self.report(field, of: writer, "the reader lacks this required field of the writer")
            } else if let oneof = field.oneof, oneofs.contains(oneof) {
                self.report(field, of: writer, "the reader lacks this member of the writer's oneof '\(oneof.excerpt)'")
            }
        }
        // For each oneof of the reader, the writer's field for the first member that both have.
        var firstMembers: [String: LinkedField] = [:]
        for field in reader.fields {
            guard let written = writer[number: field.number] else {
                if field.label == .required {
                    self.report(field, of: reader, "the reader requires this field, which the writer lacks")
                }
                continue
            }
            if let cause = self.conflict(field, written) {
                self.report(field, of: reader, cause)
            } else if self.warnings.count < SchemaLimits.conflictsMax, let risk = self.risk(from: written, to: field) {
                self.warnings.append("\(Self.place(of: field, in: reader)): \(risk)")
            }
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
            let readerType = self.readerPool.typeText(of: reader)
            return "the type is \(readerType) in the reader and \(self.writerPool.typeText(of: writer)) in the writer"
        }
        guard reader.kind.isNumeric, let left = reader.label, let right = writer.label, left != right else {
            return nil
        }
        return "the field is \(left.rawValue) in the reader and \(right.rawValue) in the writer"
    }

    /// Compares the types of two fields. Two messages of one name are queued, and count as readable here.
    private mutating func reads(_ reader: LinkedField, _ writer: LinkedField) -> Bool {
        if let left = reader.kind.scalar, let right = writer.kind.scalar { return left.family == right.family }
        guard reader.kind == writer.kind, let type = self.readerPool.message(named: reader.typeName),
            type.localName == self.writerPool.message(named: writer.typeName)?.localName
        else { return false }
        self.enqueue(type, for: writer.typeName)
        return true
    }

    /// How an allowed change of a field can alter the values of older records.
    private func risk(from old: LinkedField, to new: LinkedField) -> String? {
        if old.isRepeated, !new.isRepeated { return "the field is no longer repeated, so older lists lose elements" }
        if old.label != .required, new.label == .required {
            return "the field becomes required, but older records may lack it"
        }
        if let before = self.writerPool.annotations(of: old)?.scale,
            let after = self.readerPool.annotations(of: new)?.scale, before != after
        {
            return "the scale changes from \(before) to \(after), but older records keep the scale \(before)"
        }
        guard !self.keepsValues(from: old, to: new) else { return nil }
        let change = "from \(self.writerPool.typeText(of: old)) to \(self.readerPool.typeText(of: new))"
        return "the type changes \(change), so older values may be read wrongly"
    }

    private func keepsValues(from old: LinkedField, to new: LinkedField) -> Bool {
        if let before = old.kind.scalar, let after = new.kind.scalar { return after.includes(before) }
        if let before = self.writerPool.entry(of: old), let after = self.readerPool.entry(of: new) {
            return zip(before.fields, after.fields).allSatisfy { self.keepsValues(from: $0, to: $1) }
        }
        return self.writerPool.message(named: old.typeName)?.logical
            == self.readerPool.message(named: new.typeName)?.logical
    }
}

extension ScalarType {
    /// Whether this type has every value of another type of its family.
    fileprivate func includes(_ other: ScalarType) -> Bool {
        switch (other, self) {
        case (.bool, _), (.int32, .int64), (.uint32, .int64), (.uint32, .uint64), (.sint32, .sint64), (.string, .bytes):
            true
        default: other == self
        }
    }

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
