import Core
import Wire

/// The first columns of every table. The raw values are their field ids.
package enum KafkaColumn: Int32, CaseIterable, Sendable {
    case partition = 1
    case offset, epoch, timestamp, key, headers, error, raw

    /// The highest id, with the parts of the headers.
    static let lastID: Int32 = 11

    package var field: ColumnField {
        let id = self.rawValue
        switch self {
        case .partition: return ColumnField(id: id, name: "_kafka_partition", type: .int, isRequired: true)
        case .offset: return ColumnField(id: id, name: "_kafka_offset", type: .long, isRequired: true)
        case .epoch: return ColumnField(id: id, name: "_kafka_epoch", type: .int, isRequired: true)
        case .timestamp: return ColumnField(id: id, name: "_kafka_timestamp", type: .timestamptz)
        case .key: return ColumnField(id: id, name: "_kafka_key", type: .binary)
        case .error: return ColumnField(id: id, name: "_kafka_error", type: .string)
        case .raw: return ColumnField(id: id, name: "_kafka_raw", type: .binary)
        case .headers:
            let key = ColumnField(id: 10, name: "key", type: .string)
            let value = ColumnField(id: 11, name: "value", type: .binary)
            let header = ColumnField(id: 9, name: "element", type: .structure([key, value]))
            return ColumnField(id: id, name: "_kafka_headers", type: .list(header))
        }
    }
}

/// Sets the `KafkaColumn`s of the open row of one buffer.
final class KafkaColumns {
    private let partition: Column
    private let offset: Column
    private let epoch: Column
    private let timestamp: Column
    private let key: Column
    private let headers: Column
    private let error: Column
    private let raw: Column

    init(of rows: RowBuffer) {
        func column(_ column: KafkaColumn) -> Column { rows.columns[Int(column.rawValue) - 1] }
        self.partition = column(.partition)
        self.offset = column(.offset)
        self.epoch = column(.epoch)
        self.timestamp = column(.timestamp)
        self.key = column(.key)
        self.headers = column(.headers)
        self.error = column(.error)
        self.raw = column(.raw)
    }

    /// Sets what every row has, and the error.
    func setPlace(of record: Record, _ partition: PartitionIndex, _ epoch: LeaderEpoch, error: String?) {
        self.partition.setInt(partition.rawValue)
        self.offset.setLong(record.offset.rawValue)
        self.epoch.setInt(epoch.rawValue)
        self.headers.open()
        let (microseconds, overflows) = record.timestamp.rawValue.multipliedReportingOverflow(by: 1000)
        if !overflows, record.timestamp != Timestamp.none { self.timestamp.setLong(microseconds) }
        guard error != nil || overflows else { return }
        self.error.setString(
            error ?? "the record's timestamp \(record.timestamp.rawValue) does not fit into 64 bits as microseconds")
    }

    func set(key: ByteSlice) throws { try self.key.set(key) }

    /// Sets the headers, and `_kafka_raw` if `withValue`.
    func setContent(of record: Record, withValue: Bool) throws {
        if withValue { try self.raw.set(record.value) }
        guard record.headers.count > 0 else { return }
        let element = self.headers.children[0]
        for header in record.headers {
            self.headers.addElement()
            element.open()
            // The name of a header in a copied log may not be UTF-8. `name` repairs it.
            do { try element.children[0].set(header.key) } catch { element.children[0].setString(header.name) }
            try element.children[1].set(header.value)
        }
    }
}

extension Column {
    fileprivate func set(_ bytes: ByteSlice?) throws {
        guard let bytes else { return }
        defer { withExtendedLifetime(bytes) {} }
        try self.setBytes(UnsafeRawBufferPointer(start: bytes.pointer, count: bytes.count))
    }
}
