import Core
import Synchronization
import Wire

/// Reads messages level by level into one array of values, to which slots refer by index. A value takes no allocation.
///
/// The values borrow the bytes of the payload, so the caller keeps these alive until `begin` is called again.
final class MessageReader: @unchecked Sendable {
    // Unchecked: only one thread has a reader at a time. `SpareReaders` passes it to the next one under a lock.
    typealias Value = ProtobufFieldView

    let pool: TypePool
    /// The JSON of the value that a search compares. It is here to be reused.
    var compared = JSONWriter()
    /// The fields that `slots` has skipped so far.
    private(set) var unknownFieldCount = 0
    /// Its length is limited by the budgets that `slots` gets.
    private var values: [Value] = []

    /// The values that a message has for one field.
    struct Slot {
        let field: LinkedField
        /// The elements of a repeated field, the parts of a message that are to be merged, or one scalar.
        let values: Range<Int>
    }

    /// The fields that are present in one message, in the order of their numbers.
    struct Slots: Sequence, IteratorProtocol {
        fileprivate let reader: MessageReader
        fileprivate let type: MessageType
        fileprivate var range: Range<Int>

        mutating func next() -> Slot? {
            while !self.range.isEmpty {
                let number = self.reader.values[self.range.lowerBound].number
                guard let field = self.reader.pool.field(number, of: self.type) else {
                    preconditionFailure("unknown fields are skipped")
                }
                let values = self.values(of: field, from: self.range.lowerBound)
                self.range = values.upperBound..<self.range.upperBound
                if !values.isEmpty { return Slot(field: field, values: values) }
            }
            return nil
        }

        /// Empty if the field is absent.
        func values(of field: LinkedField) -> Range<Int> {
            self.values(of: field, from: self.range.partitioningIndex { self.reader.values[$0].number >= field.number })
        }

        /// The value of a singular scalar, or zero if the field is absent.
        func value(of field: LinkedField) -> Value { self.reader.last(of: self.values(of: field)) }

        /// The last value of a singular scalar wins. A zero unsets a field without presence.
        private func values(of field: LinkedField, from start: Int) -> Range<Int> {
            var end = start
            while end < self.range.upperBound, self.reader.values[end].number == field.number { end += 1 }
            guard end > start, !field.isRepeated, let scalar = field.kind.scalar else { return start..<end }
            return field.hasPresence || !scalar.isZero(self.reader.values[end - 1]) ? end - 1..<end : end..<end
        }
    }

    /// A reader that has needed more values and types than this, or more bytes, is not kept for the next record.
    private static let keptCountMax = 300
    private static let keptBytesMax = 4096

    init(_ pool: TypePool) { self.pool = pool }

    fileprivate var isSmall: Bool {
        self.values.capacity + self.pool.cachedCount <= Self.keptCountMax
            && self.compared.bytes.capacity <= Self.keptBytesMax
    }

    /// Forgets all values, and begins with these.
    func begin(with values: some Sequence<Value>) -> Range<Int> {
        self.values.removeAll(keepingCapacity: self.values.capacity <= Self.keptCountMax)
        self.values += values
        return self.values.indices
    }

    /// Begins with one message.
    func begin(with payload: ByteSlice) -> Range<Int> {
        self.begin(with: CollectionOfOne(ProtobufField.Value.bytes(payload).view))
    }

    /// Adds a value that is not in the payload.
    func add(_ value: Value) -> Range<Int> {
        self.values.append(value)
        return self.values.count - 1..<self.values.count
    }

    subscript(index: Int) -> Value { self.values[index] }

    /// Zero if there are no values.
    func last(of values: Range<Int>) -> Value { values.isEmpty ? Value() : self.values[values.upperBound - 1] }

    /// Reads one level of a message.
    ///
    /// - Parameters:
    ///   - parts: the occurrences of the message, which are merged.
    ///   - wanted: the only field whose values the caller needs. The others may be missing.
    func slots(of parts: Range<Int>, as type: MessageType, wanted: LinkedField? = nil, _ budget: inout Budget)
        throws(SchemaError) -> Slots
    {
        // Another field of its oneof could replace the wanted one.
        let onlyNumber: Int? = wanted?.encoding.isInOneof == false ? wanted?.number : nil
        let start = self.values.count
        var lastNumber = 0
        var isSorted = true
        var oneofCount = 0
        for part in parts {
            var scanner = ProtobufScanner(self.values[part].content)
            while let value = try Self.next(&scanner) {
                try budget.spend()
                if let onlyNumber, value.number != onlyNumber { continue }
                let encoding = type[number: value.number]?.encoding ?? self.pool.field(value.number, of: type)?.encoding
                guard let encoding, try encoding.add(value, to: &self.values, &budget) else {
                    self.unknownFieldCount += 1
                    continue
                }
                if encoding.isInOneof { oneofCount += 1 }
                if value.number < lastNumber { isSorted = false }
                lastNumber = value.number
            }
        }
        if oneofCount > 1 { self.dropReplaced(from: start, of: type) }
        if !isSorted {
            self.values.withUnsafeMutableBufferPointer { all in
                var level = UnsafeMutableBufferPointer(rebasing: all[start...])
                level.sort { $0.number < $1.number }
            }
        }
        return Slots(reader: self, type: type, range: start..<self.values.count)
    }

    /// A value of a oneof replaces all earlier values of its other fields.
    private func dropReplaced(from start: Int, of type: MessageType) {
        // Going backwards: the number of the last field of each oneof, or 0 once another one has occurred.
        var winners = [String: Int](minimumCapacity: 4)
        var firstKept = self.values.count
        for index in (start..<self.values.count).reversed() {
            let value = self.values[index]
            if let oneof = type[number: value.number]?.oneof {
                let wins = winners[oneof, default: value.number] == value.number
                winners[oneof] = wins ? value.number : 0
                guard wins else { continue }
            }
            firstKept -= 1
            self.values[firstKept] = value
        }
        self.values.removeSubrange(start..<firstKept)
    }

    @inline(__always)
    private static func next(_ scanner: inout ProtobufScanner) throws(SchemaError) -> Value? {
        do {
            return try scanner.next()
        } catch {
            guard error.code != .tooDeep else {
                throw SchemaError(.tooLarge, "groups are nested too deeply at byte \(error.position)")
            }
            throw SchemaError(.invalidData, error.description)
        }
    }
}

/// Keeps the readers of one Protobuf schema from record to record, with their memory and the types that they have found.
package final class SpareReaders: Sendable {
    private let readers = Mutex<[MessageReader]>([])

    func take() -> MessageReader? { self.readers.withLock { $0.popLast() } }

    func keep(_ reader: MessageReader) {
        if reader.isSmall { self.readers.withLock { $0.append(reader) } }
    }
}
