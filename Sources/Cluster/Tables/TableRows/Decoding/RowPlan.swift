import Core
import Schemas
import Wire

/// How the payloads of one schema, or of one message of it, become rows.
final class RowPlan {
    /// A measure of its memory.
    let weight: Int
    private let schema: AnySchema
    private let message: MessagePath
    private let reader: Reader
    private let root: Step
    /// The fields `op` and `after`, for Debezium's envelope.
    private let envelope: (operation: Step, after: Step)?
    /// Nil if every field has a column.
    private var overflow: Column?
    private var unchanged: UnchangedValues?

    /// What a record does to its table.
    enum Change { case write, delete, truncate }

    private enum Reader {
        case avro(AvroRow)
        case protobuf(ProtobufLayout)
        case json
    }

    init(_ schema: AnySchema, message: MessagePath, isEnvelope: Bool) throws {
        let graph: (types: [ValueType], root: Int)
        switch schema {
        case .avro(let avro):
            graph = avro.valueTypes
            self.reader = .avro(AvroRow(avro))
        case .protobuf(let protobuf):
            if let ambiguity = protobuf.ambiguity(of: message) {
                throw RowFault("the message is ambiguous: \(ambiguity), or use a top-level message")
            }
            let layout = try protobuf.layout(of: message)
            graph = (layout.types, 0)
            self.reader = .protobuf(layout)
        case .json(let json):
            graph = (json.valueTypes, 0)
            self.reader = .json
        }
        var builder = StepBuilder(types: graph.types)
        let root = builder.step(for: ValueType.Member("value", type: graph.root), as: isEnvelope ? .envelope : .row)
        self.weight = root.count + graph.types.count
        self.schema = schema
        self.message = message
        self.root = root
        if isEnvelope {
            let fields: [Step] = root.target.kind == .record ? root.target.children : []
            guard let operation = fields.first(where: { $0.member.name == "op" }),
                let after = fields.first(where: { $0.member.name == "after" })
            else { throw RowFault("the schema lacks Debezium's 'op' or 'after'; use apus.table=upsert for plain rows") }
            self.envelope = (operation.target, after)
        } else {
            self.envelope = nil
        }
    }

    /// Connects the steps to their columns. Returns the shape instead if the table must add it first.
    func bind(to columns: TableColumns, in rows: RowBuffer, placeholder: UnchangedValues.Placeholder?) -> RowShape? {
        let row = self.envelope?.after ?? self.root
        let steps: [Step] = row.target.kind == .record ? Array(row.target.children.prefix(RowShape.fieldsMax)) : [row]
        let shape = RowShape(nodes: steps.map(\.node))
        guard let nodes = columns.assignment(of: shape) else { return shape }
        for (step, node) in zip(steps, nodes) { step.bind(to: node, in: rows) }
        // Placeholders also reach `upsert`, if a transformation has removed the envelope.
        if let placeholder {
            self.unchanged = UnchangedValues(placeholder, among: steps.compactMap { $0.target.column })
        }
        if !nodes.allSatisfy(\.hasAllIDs) {
            self.overflow = rows.column(id: columns.overflowID)
            precondition(self.overflow != nil)
        }
        return nil
    }

    /// Sets the columns of the open row. Cancel the row after an error.
    func read(_ payload: ByteSlice, _ tally: inout RowTally) throws -> Change {
        guard let envelope = self.envelope else {
            try self.decode(payload, &tally)
            tally.reason = self.unchanged?.clear()
            return .write
        }
        let after = envelope.after.target
        after.wasOpened = false
        envelope.operation.letter = 0
        try self.decode(payload, &tally)
        switch Unicode.Scalar(envelope.operation.letter) {
        case "d": return .delete
        case "c", "u", "r":
            guard after.wasOpened || after.column?.isSet == true else { throw RowFault("the change has no 'after'") }
            tally.reason = self.unchanged?.clear()
            return .write
        case "t": return .truncate
        default: throw RowFault("the change has an 'op' other than c, u, r, d and t")
        }
    }

    private func decode(_ payload: ByteSlice, _ tally: inout RowTally) throws {
        switch self.reader {
        case .avro(let row): try row.read(payload, root: self.root, &tally)
        case .json: try JSONRow.read(payload, root: self.root, &tally)
        case .protobuf(let layout):
            var row = ProtobufRow(payload, layout)
            try row.read(root: self.root, &tally)
        }
        guard let overflow = self.overflow else { return }
        var writer = JSONWriter()
        try self.schema.parsed.decode(payload, as: self.message, style: .readable, into: &writer)
        try tally.add(bytes: writer.bytes.count)
        try writer.bytes.withUnsafeBytes { try overflow.setBytes($0) }
    }
}
