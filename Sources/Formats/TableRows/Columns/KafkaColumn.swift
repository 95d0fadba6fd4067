package import Parquet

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
