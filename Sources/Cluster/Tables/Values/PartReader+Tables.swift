import Core
import Wire

// The types of `Iceberg` and `TableRows` have encodings of their own, which payloads carry as text.
extension PartReader {
    mutating func text<Value: LosslessStringConvertible>() throws(DecodeError) -> Value {
        let text = try String(from: &self)
        guard let value = Value(text) else { throw self.unknownLayout }
        return value
    }

    mutating func keys() throws(DecodeError) -> [TableKey] {
        var keys: [TableKey] = []
        for _ in 0..<(try self.count()) { keys.append(try self.text() as TableKey) }
        return keys
    }

    mutating func files() throws(DecodeError) -> [TableFile] {
        try self.decoded { try TableFile(encoded: ByteSlice($0)) }
    }

    mutating func shapes() throws(DecodeError) -> [RowShape] { try self.decoded { try RowShape(encoded: $0) } }

    mutating func columns() throws(DecodeError) -> TableColumns {
        let values = try self.decoded { try TableColumns(encoded: $0) }
        guard let columns = values.first else { throw self.unknownLayout }
        return columns
    }

    mutating func spec() throws(DecodeError) -> PartitionSpec {
        var spec = PartitionSpec(id: try Int32(from: &self), fields: [])
        for _ in 0..<(try self.count()) {
            let sourceID = try Int32(from: &self)
            let id = try Int32(from: &self)
            let name = try String(from: &self)
            let transform: PartitionTransform = try self.text()
            spec.fields.append(PartitionSpec.Field(sourceID: sourceID, id: id, name: name, transform: transform))
        }
        return spec
    }

    mutating func positions() throws(DecodeError) -> [PartitionIndex: TablePosition] {
        var positions: [PartitionIndex: TablePosition] = [:]
        for _ in 0..<(try self.count()) {
            let partition = try PartitionIndex(from: &self)
            let position = try TablePosition(from: &self)
            positions[partition] = position
        }
        return positions
    }

    /// Without nesting, so that no payload can exhaust the stack.
    mutating func earlier() throws(DecodeError) -> [TablePosition] {
        var positions: [TablePosition] = []
        for _ in 0..<(try self.count()) {
            let offset = try Offset(from: &self)
            positions.append(TablePosition(offset: offset, epoch: try LeaderEpoch(from: &self)))
        }
        return positions
    }

    private mutating func decoded<Value>(_ decode: ([UInt8]) throws -> Value) throws(DecodeError) -> [Value] {
        var values: [Value] = []
        for text in try [String](from: &self) {
            guard let bytes = Base64.decode(text.utf8) else { throw self.unknownLayout }
            do {
                values.append(try decode(bytes))
            } catch {
                throw self.unknownLayout
            }
        }
        return values
    }
}

extension PartWriter {
    mutating func put(text value: some LosslessStringConvertible) { value.description.encode(into: &self) }

    mutating func put(keys: [TableKey]) { keys.map(\.description).encode(into: &self) }

    mutating func put(files: [TableFile]) { self.put(encoded: files.map { $0.encoded.array }) }

    mutating func put(shapes: [RowShape]) { self.put(encoded: shapes.map { $0.encoded }) }

    mutating func put(columns: TableColumns) { self.put(encoded: [columns.encoded]) }

    mutating func put(spec: PartitionSpec) {
        spec.id.encode(into: &self)
        self.put(count: spec.fields.count)
        for field in spec.fields {
            field.sourceID.encode(into: &self)
            field.id.encode(into: &self)
            field.name.encode(into: &self)
            self.put(text: field.transform)
        }
    }

    mutating func put(positions: [PartitionIndex: TablePosition]) {
        self.put(count: positions.count)
        for (partition, position) in positions.sorted(by: { $0.key < $1.key }) {
            partition.encode(into: &self)
            position.encode(into: &self)
        }
    }

    mutating func put(earlier positions: [TablePosition]) {
        self.put(count: positions.count)
        for position in positions {
            position.offset.encode(into: &self)
            position.epoch.encode(into: &self)
        }
    }

    private mutating func put(encoded values: [[UInt8]]) {
        values.map { String(decoding: Base64.encode($0), as: UTF8.self) }.encode(into: &self)
    }
}
