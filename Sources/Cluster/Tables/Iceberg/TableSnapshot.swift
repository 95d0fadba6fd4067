import Core

/// The files of a table after one commit.
package struct TableSnapshot: Hashable, Sendable {
    /// Positive and below 2^53, because some readers pass it through a double.
    package var id: Int64
    package var parentID: Int64?
    package var sequenceNumber: Int64
    /// Milliseconds since 1970.
    package var timestampMs: Int64
    package var manifestList: TableKey
    package var schemaID: Int32
    package var operation: Operation
    /// Without the operation.
    package var summary: [String: String]

    package enum Operation: String, Hashable, Sendable {
        /// Only data files were added.
        case append
        /// Files were exchanged, and the rows are the same.
        case replace
        /// Rows were added and removed.
        case overwrite
        /// Rows were removed.
        case delete
    }

    package init(
        id: Int64, parentID: Int64?, sequenceNumber: Int64, timestampMs: Int64, manifestList: TableKey, schemaID: Int32,
        operation: Operation, summary: [String: String]
    ) {
        self.id = id
        self.parentID = parentID
        self.sequenceNumber = sequenceNumber
        self.timestampMs = timestampMs
        self.manifestList = manifestList
        self.schemaID = schemaID
        self.operation = operation
        self.summary = summary
    }

    init(json: JSONValue) throws(IcebergError) {
        var summary = try json.texts(at: "summary")
        guard let operation = Operation(rawValue: summary.removeValue(forKey: "operation") ?? ""),
            let list = TableLocation.key(ofURL: try json.text(at: "manifest-list")), list.kind == .manifestList
        else { throw IcebergError(invalid: "snapshots") }
        self.init(
            id: try json.long(at: "snapshot-id"), parentID: json["parent-snapshot-id"]?.integer,
            sequenceNumber: try json.long(at: "sequence-number"), timestampMs: try json.long(at: "timestamp-ms"),
            manifestList: list, schemaID: try json.id(at: "schema-id"), operation: operation, summary: summary)
    }

    /// A valid id from random bits.
    package static func id(from random: UInt64) -> Int64 { max(1, Int64(random % (1 << 53))) }

    /// Iceberg's counts for a summary. Readers may answer a count of rows from the totals, so a total that does not
    /// follow from the parent's is left out.
    package static func counts(
        added: [TableFile], removed: [TableFile], after parent: TableSnapshot?
    ) -> [String: String] {
        var summary = ["total-equality-deletes": "0"]
        func count(_ name: String, removal: String, _ measure: (TableFile) -> Int64) {
            let more = added.map(measure).reduce(0, +)
            let less = removed.map(measure).reduce(0, +)
            if more > 0 { summary["added-\(name)"] = String(more) }
            if less > 0 { summary["\(removal)-\(name)"] = String(less) }
            let text: String? = parent == nil ? "0" : parent?.summary["total-\(name)"]
            guard let text, let before = Int64(text), before.isExactCount, before + more >= less else { return }
            summary["total-\(name)"] = String(before + more - less)
        }
        count("data-files", removal: "deleted") { $0.key.kind == .rows ? 1 : 0 }
        count("records", removal: "deleted") { $0.key.kind == .rows ? $0.rowCount : 0 }
        count("delete-files", removal: "removed") { $0.key.kind == .deletes ? 1 : 0 }
        count("position-deletes", removal: "removed") { $0.key.kind == .deletes ? $0.rowCount : 0 }
        count("files-size", removal: "removed") { $0.byteCount }
        return summary
    }

    func json(in location: TableLocation) -> JSONValue {
        var summary = self.summary
        summary["operation"] = self.operation.rawValue
        let pairs: KeyValuePairs<String, JSONValue> = [
            "snapshot-id": .integer(self.id), "sequence-number": .integer(self.sequenceNumber),
            "timestamp-ms": .integer(self.timestampMs), "manifest-list": .string(location.url(of: self.manifestList)),
            "schema-id": .id(self.schemaID), "summary": .object(JSONValue.members(of: summary)),
        ]
        var members = pairs.map { JSONValue.Member(name: $0.key, value: $0.value) }
        if let id = self.parentID { members.append(JSONValue.Member(name: "parent-snapshot-id", value: .integer(id))) }
        return .object(members)
    }

    var logEntry: JSONValue { .object(["snapshot-id": .integer(self.id), "timestamp-ms": .integer(self.timestampMs)]) }
}
