import Core
import Schemas
import Wire

/// Reads one payload of Protobuf into the open row. A field may occur often and anywhere in its message, so the occurrences
/// are collected before a column is set.
struct ProtobufRow {
    private typealias Value = ProtobufFieldView

    private let layout: ProtobufLayout
    /// The occurrences borrow its bytes.
    private let payload: ByteSlice
    private var budget = Budget.values

    /// The years 1 to 9999.
    private static let timestampSeconds: ClosedRange<Int64> = -62_135_596_800...253_402_300_799

    init(_ payload: ByteSlice, _ layout: ProtobufLayout) {
        self.layout = layout
        self.payload = payload
    }

    mutating func read(root: Step, _ tally: inout RowTally) throws {
        defer { withExtendedLifetime(self.payload) {} }
        root.occurrences.append(ProtobufField.Value.bytes(self.payload).view)
        defer { root.occurrences.removeAll(keepingCapacity: true) }
        try self.message(root.occurrences[...], root, &tally)
    }

    /// - Parameter values: the elements of a list or a map, the parts of a message, or scalars of which the last counts.
    private mutating func value(_ values: ArraySlice<Value>, _ step: Step, _ tally: inout RowTally) throws {
        do { try self.set(values, step, &tally) } catch { try step.tolerate(error, &tally) }
    }

    private mutating func set(_ values: ArraySlice<Value>, _ step: Step, _ tally: inout RowTally) throws {
        let rule = self.layout.rules[step.member.source]
        let last = values.last ?? rule.defaultValue
        switch step.kind {
        case .boolean: step.set(boolean: rule.integer(of: last) != 0)
        case .int: try step.set(int: Int64(truncatingIfNeeded: rule.integer(of: last)))
        case .long: step.set(long: Int64(truncatingIfNeeded: rule.integer(of: last)))
        case .unsignedLong: try step.column?.setDecimal(rule.integer(of: last))
        case .float: step.set(float: Float(bitPattern: UInt32(truncatingIfNeeded: rule.integer(of: last))))
        case .double: step.set(double: Double(bitPattern: UInt64(truncatingIfNeeded: rule.integer(of: last))))
        case .string, .bytes: try step.set(bytes: last.content)
        case .enumeration: try step.set(text: rule.symbol(of: last), &tally)
        case .record, .optional, .instant: try self.message(values, step, &tally)
        case .decimal where step.isRefined: try self.message(values, step, &tally)
        case .map: try self.map(values, step, &tally)
        case .null, .date, .time, .localInstant, .union: preconditionFailure("Protobuf has no \(step.kind)")
        case .decimal, .text, .json:
            var writer = JSONWriter()
            let isComplete = try self.layout.write(values, of: step.member, into: &writer)
            if !isComplete { tally.needsRawValue = true }
            try step.set(json: writer.bytes, &tally)
        case .list:
            step.open()
            for index in values.indices {
                try step.addElement(&tally)
                try self.value(values[index...index], step.children[0], &tally)
            }
        }
    }

    /// Reads a message, a wrapper, a timestamp, a decimal of Debezium or the entry of a map.
    private mutating func message(_ parts: ArraySlice<Value>, _ step: Step, _ tally: inout RowTally) throws {
        defer { Self.clear(step) }
        try self.collect(parts, step, &tally)
        if case .instant = step.kind {
            let seconds = self.integer(of: step.children[0])
            let nanos = self.integer(of: step.children[1])
            guard Self.timestampSeconds.contains(seconds), nanos >= 0, nanos < 1_000_000_000 else {
                throw RowFault("the timestamp is out of range", isMisfit: true)
            }
            return step.set(long: seconds * 1_000_000 + nanos / 1000)
        }
        if step.isRefined {
            let unscaled: Value = step.children[1].occurrences.last ?? Value()
            var writer = JSONWriter()
            LogicalValue.decimal(unscaled.content, scale: Int(self.integer(of: step.children[0]))).write(to: &writer)
            return try step.set(json: writer.bytes, &tally)
        }
        let isRecord = step.kind == .record
        if isRecord { step.open() }
        for field in step.children {
            if isRecord, field.occurrences.isEmpty, self.layout.rules[field.member.source].isNullable { continue }
            do {
                try self.value(field.occurrences[...], field, &tally)
            } catch {
                throw RowFault.of(error).inside(member: field.member.name)
            }
        }
    }

    /// The last entry of a key wins.
    private mutating func map(_ entries: ArraySlice<Value>, _ step: Step, _ tally: inout RowTally) throws {
        var latest: [ProtobufField.Value: Int] = [:]
        let field = step.children[0]
        for index in entries.indices {
            defer { Self.clear(step) }
            try self.collect(entries[index...index], step, &tally)
            let last = field.occurrences.last ?? Value()
            let number = UInt64(bitPattern: self.integer(of: field))
            latest[field.kind == .string ? .bytes(self.payload.slice(of: last.content)) : .varint(number)] = index
        }
        step.open()
        for index in latest.values.sorted() {
            try step.addElement(&tally)
            try self.message(entries[index...index], step, &tally)
        }
    }

    private mutating func collect(_ parts: ArraySlice<Value>, _ step: Step, _ tally: inout RowTally) throws {
        let rules = self.layout.rules
        var chosen: [String: Step] = [:]
        for part in parts {
            var scanner = ProtobufScanner(part.content)
            while let next = try scanner.next() {
                try self.budget.spend()
                guard let field = Self.field(next.number, among: step.children),
                    try rules[field.member.source].add(next, to: &field.occurrences, &self.budget)
                else {
                    tally.needsRawValue = true
                    continue
                }
                guard let oneof = rules[field.member.source].oneof else { continue }
                if let old = chosen.updateValue(field, forKey: oneof), old !== field { old.occurrences = [] }
            }
        }
    }

    private func integer(of field: Step) -> Int64 {
        guard let value = field.occurrences.last else { return 0 }
        return Int64(truncatingIfNeeded: self.layout.rules[field.member.source].integer(of: value))
    }

    private static func field(_ number: Int, among fields: [Step]) -> Step? {
        if number <= fields.count, fields[number - 1].member.number == number { return fields[number - 1] }
        let index = fields.partitioningIndex { $0.member.number >= number }
        return index < fields.count && fields[index].member.number == number ? fields[index] : nil
    }

    /// The memory for a long list is not kept, because a translator has many steps.
    private static func clear(_ step: Step) {
        for field in step.children where !field.occurrences.isEmpty {
            let isShort = field.occurrences.count <= 8
            field.occurrences.removeAll(keepingCapacity: isShort)
        }
    }
}
