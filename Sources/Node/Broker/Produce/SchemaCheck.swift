import Core
import Schemas
import Serving
import Wire

/// Compares the schemas that the records of a batch name with one state of the registry. It does not decode their data.
///
/// A producer can name any schema, including those that it may not read. So a refusal tells nothing of a schema's content.
struct SchemaCheck {
    let topic: String
    let registry: Registry
    let catalog: SchemaCatalog
    let access: AccessControl
    let stage: Stage

    enum Stage {
        /// The check must not parse a schema, and the registry may be behind.
        case onLoop
        /// The check may parse schemas, and the registry may be behind.
        case offLoop
        /// The registry is current, so a schema that it lacks does not exist.
        case confirmed
    }

    private enum Field: String {
        case key, value
    }

    private enum Verdict {
        case valid
        case refused(String)
        case undecided
    }

    /// A schema, or one message of a Protobuf schema.
    private struct RecordType: Hashable {
        let name: SchemaFrame.Name
        let key: SchemaKey
        let message: MessagePath
        let isProtobuf: Bool
    }

    private struct Membership: Hashable {
        let name: SchemaFrame.Name
        let subject: Subject
    }

    /// Each new message of a Protobuf schema, and each refused record, costs a parse if the catalog has dropped the schema.
    private static let repeatedParsesMax = 16
    /// Each other context with the subject costs a search of the ACLs.
    private static let contextsOnLoopMax = 4

    /// Returns false if only a later stage can decide. Throws `invalidRecord` with the reason for each refused record.
    func passes(_ records: ByteSlice, _ rules: SchemaRules) throws(RecordError) -> Bool {
        var reasons: [Int32: String] = [:]
        if let strategy = rules.key, !self.scan(.key, of: records, strategy, reasons: &reasons) { return false }
        if let strategy = rules.value, !self.scan(.value, of: records, strategy, reasons: &reasons) { return false }
        let rejections = reasons.sorted { $0.key < $1.key }.map {
            RecordError.Rejection(index: $0.key, message: $0.value)
        }
        guard let first = rejections.first else { return true }
        throw RecordError(.invalidRecord, "The topic validates schemas. \(first.message)", rejections: rejections)
    }

    /// Judges one field of all records, and adds refusals to `reasons` by record index. Returns false if it cannot decide.
    private func scan(
        _ field: Field, of records: ByteSlice, _ strategy: SchemaRules.Strategy, reasons: inout [Int32: String]
    ) -> Bool {
        let headerName = SchemaFrame.headerName(isKey: field == .key)
        var isDecided = true
        // Most batches have one schema, which is then judged once.
        var lastValid: SchemaFrame.Name?
        // Records may alternate between more schemas than the catalog keeps, so a valid type is judged once too.
        var validTypes: Set<RecordType> = []
        var validElsewhere: Set<Membership> = []
        var seen: Set<SchemaKey> = []
        var repeatedParses = 0
        RawRecord.forEach(in: records) { index, record in
            guard let bytes = field == .key ? record.key : record.value else { return true }
            let header = record.hasHeaders ? record.header(headerName) : nil
            let frame = header ?? bytes
            let name = SchemaFrame.Name(frame, isHeader: header != nil)
            if name != nil, name == lastValid { return true }
            let type = strategy == .topicName ? nil : self.recordType(name, in: frame, of: records)
            if let type, self.stage != .onLoop {
                if validTypes.contains(type) { return true }
                if !seen.insert(type.key).inserted, !self.catalog.hasParsed(type.key, in: self.registry) {
                    repeatedParses += 1
                }
            }
            guard repeatedParses <= Self.repeatedParsesMax else {
                reasons[index] =
                    "The batch alternates between large schemas more than \(Self.repeatedParsesMax) times; "
                    + "send fewer in a batch"
                return false
            }
            switch self.judge(name, type, of: field, strategy, validElsewhere: &validElsewhere) {
            case .valid:
                // A Protobuf schema has several messages, each with its own subject.
                lastValid = type?.isProtobuf == true ? nil : name
                if let type, self.stage != .onLoop { validTypes.insert(type) }
            case .refused(let reason): reasons[index] = "The \(field.rawValue) \(reason)"
            case .undecided: isDecided = false
            }
            return isDecided && reasons.count < RecordError.rejectionCountMax
        }
        return isDecided
    }

    private func judge(
        _ name: SchemaFrame.Name?, _ type: RecordType?, of field: Field, _ strategy: SchemaRules.Strategy,
        validElsewhere: inout Set<Membership>
    ) -> Verdict {
        guard let name else { return .refused("names no schema") }
        if strategy == .topicName {
            let subject = "\(self.topic)-\(field.rawValue)"
            if self.isRegistered(name, under: Subject(name: subject), strategy, validElsewhere: &validElsewhere) {
                return .valid
            }
            return self.missing(name, "which is not registered under the subject '\(subject.excerpt)'")
        }

        guard let key = self.registry.key(of: name) else { return self.missing(name, "which is not registered") }
        guard self.stage != .onLoop || self.catalog.hasParsed(key, in: self.registry) else { return .undecided }
        if let type, case .success(let schema) = Result(catching: { try self.catalog.schema(key, in: self.registry) }),
            let record = schema.parsed.recordName(of: type.message),
            self.isRegistered(
                name, under: Subject(name: strategy == .recordName ? record : "\(self.topic)-\(record)"), strategy,
                validElsewhere: &validElsewhere)
        {
            return .valid
        }
        let prefix = strategy == .recordName ? "" : "'\(self.topic)-' followed by "
        return self.missing(name, "which is not registered under \(prefix)the name of its record")
    }

    /// Nil if the schema is unknown or the frame is malformed. It parses no schema.
    ///
    /// - Parameter frame: the key, the value or the header that begins with `name`. It points into `records`.
    private func recordType(_ name: SchemaFrame.Name?, in frame: UnsafeRawBufferPointer, of records: ByteSlice)
        -> RecordType?
    {
        guard let name, let key = self.registry.key(of: name), let format = self.registry[key]?.format,
            let address = frame.baseAddress
        else { return nil }
        let start = records.pointer.distance(to: address)
        let bytes = records[start..<start + frame.count]
        do {
            guard let content = try SchemaFrame(bytes, header: bytes)?.content(format) else { return nil }
            return RecordType(name: name, key: key, message: content.message, isProtobuf: format == .protobuf)
        } catch {
            return nil
        }
    }

    /// - Parameter validElsewhere: what the batch has found in other contexts, so that the ACLs are searched once for each.
    private func isRegistered(
        _ name: SchemaFrame.Name, under subject: Subject, _ strategy: SchemaRules.Strategy,
        validElsewhere: inout Set<Membership>
    ) -> Bool {
        func isOfSubject(_ key: SchemaKey) -> Bool {
            key.context == subject.context && self.registry.has(id: key.id, under: subject)
        }
        let membership = Membership(name: name, subject: subject)
        if validElsewhere.contains(membership) { return true }
        if let key = self.registry.key(of: name, preferring: isOfSubject), isOfSubject(key) { return true }
        guard self.isElsewhere(name, under: subject, strategy) else { return false }
        validElsewhere.insert(membership)
        return true
    }

    /// Only the subjects of the topic's writers count. Otherwise a tenant could make schemas valid for another tenant's
    /// topic, and a producer could learn the ids of another tenant's subject.
    private func isElsewhere(_ name: SchemaFrame.Name, under subject: Subject, _ strategy: SchemaRules.Strategy) -> Bool
    {
        func isWriter(_ account: Account) -> Bool { self.access.isWriter(account, of: self.topic) }
        let triesMax = self.stage == .onLoop ? Self.contextsOnLoopMax : Int.max
        switch name {
        case .id(let id):
            // The other strategies have taken the record's name from the default context's schema with this id.
            guard strategy == .topicName else { return false }
            return self.registry.hasElsewhere(id: id, under: subject, triesMax: triesMax, trusts: isWriter)
        case .guid(let guid):
            return self.registry.hasElsewhere(guid: guid, under: subject, triesMax: triesMax, trusts: isWriter)
        }
    }

    private func missing(_ name: SchemaFrame.Name, _ reason: String) -> Verdict {
        self.stage == .confirmed ? .refused("has the schema with \(name), \(reason)") : .undecided
    }
}
