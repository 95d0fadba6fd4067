import Core
import Schemas
import Wire

/// Finds the schema of each key or value, and keeps the plan that was made for it.
final class PlanCache<Plan> {
    typealias Found = (plan: Plan, payload: ByteSlice)
    /// The weight is a measure of the plan's memory. An error is cached, unless it is a `RowTranslator.Cause`.
    typealias Make = (AnySchema, MessagePath) throws -> (plan: Plan, weight: Int)

    private let readsInlineSchemas: Bool
    private let lookup: (SchemaFrame.Name?) -> SchemaLookup
    private let make: Make
    private var sources: [SchemaFrame.Name?: Source] = [:]
    private var lastSource: Source?
    /// The plan that was used last, unless its format is Protobuf, whose records also choose a message.
    private var lastPlan: Plan?
    private var lastPlanName: SchemaFrame.Name?
    /// The latest inline schemas, the newest last.
    private var inlined: [(envelope: ConnectEnvelope, plan: Result<Plan, RowFault>)] = []
    private var weight = 0

    /// About 30 MiB of plans. Beyond it, they are made again.
    private static var weightMax: Int { 100_000 }
    /// A record is compared with each of them.
    private static var inlinedCountMax: Int { 16 }

    /// The result of one lookup, with a plan for each message.
    private final class Source {
        let name: SchemaFrame.Name?
        let schema: SchemaLookup
        var plans: [MessagePath: Result<Plan, RowFault>] = [:]

        init(name: SchemaFrame.Name?, schema: SchemaLookup) {
            self.name = name
            self.schema = schema
        }
    }

    /// - Parameter lookup: gets nil for bytes that name no schema. Its results are cached, except `pending`.
    init(readsInlineSchemas: Bool, lookup: @escaping (SchemaFrame.Name?) -> SchemaLookup, make: @escaping Make) {
        self.readsInlineSchemas = readsInlineSchemas
        self.lookup = lookup
        self.make = make
    }

    /// Nil if the bytes have no schema.
    ///
    /// - Parameter name: from the header if there is one, or else from the start of the bytes.
    /// - Throws: a `RowTranslator.Cause` if the schema or its columns are not there yet.
    func find(_ bytes: ByteSlice, named name: SchemaFrame.Name?, header: ByteSlice? = nil) throws -> Found? {
        if name == nil, self.readsInlineSchemas, let found = try self.findInline(bytes) { return found }
        if let plan = self.lastPlan, name == self.lastPlanName {
            let start: Int = header == nil ? (name?.size ?? 0) : 0
            return (plan, bytes[start..<bytes.count])
        }
        let source = self.source(named: name)
        switch source.schema {
        case .bytes: return nil
        case .pending: throw RowTranslator.Cause.needsSchema(name)
        case .refused(let reason): throw RowFault(reason)
        case .schema(let schema):
            var content: (message: MessagePath, payload: ByteSlice) = (MessagePath.first, bytes)
            if name != nil, let frame = SchemaFrame(bytes, header: header) {
                content = try frame.content(schema.format)
            }
            let known: Result<Plan, RowFault>? = source.plans[content.message]
            let result: Result<Plan, RowFault> = try known ?? self.makePlan(for: content.message, of: schema)
            if known == nil { source.plans[content.message] = result }
            let plan: Plan = try result.get()
            if schema.format != .protobuf {
                self.lastPlan = plan
                self.lastPlanName = name
            }
            return (plan, content.payload)
        }
    }

    /// What the lookup says about a name.
    func schema(named name: SchemaFrame.Name?) -> SchemaLookup { self.source(named: name).schema }

    /// Nil unless the bytes have the layout of Connect's `JsonConverter`.
    private func findInline(_ bytes: ByteSlice) throws -> Found? {
        guard bytes.withUnsafeBytes({ ConnectEnvelope.mayEnclose($0) }) else { return nil }
        if let known = self.inlined.last(where: { $0.envelope.encloses(bytes) }) {
            return (try known.plan.get(), try known.envelope.payload(of: bytes))
        }
        try ConnectEnvelope.checkSchemaSize(of: bytes)
        guard let envelope = ConnectEnvelope(of: bytes) else { return nil }
        let plan = try self.makePlan(for: MessagePath.first, of: AnySchema.json(envelope.payloadSchema()))
        if self.inlined.count == Self.inlinedCountMax { self.inlined.removeFirst() }
        self.inlined.append((envelope, plan))
        return (try plan.get(), try envelope.payload(of: bytes))
    }

    private func makePlan(for message: MessagePath, of schema: AnySchema) throws -> Result<Plan, RowFault> {
        do {
            let made = try self.make(schema, message)
            // A huge plan must not displace itself.
            self.weight += min(made.weight, Self.weightMax / 4)
            return .success(made.plan)
        } catch {
            if error is RowTranslator.Cause { throw error }
            self.weight += message.indexes.count
            return .failure(RowFault.of(error))
        }
    }

    private func source(named name: SchemaFrame.Name?) -> Source {
        if self.weight > Self.weightMax {
            self.sources = [:]
            self.lastSource = nil
            self.weight = 0
        }
        if let last = self.lastSource, last.name == name { return last }
        let source = self.sources[name] ?? Source(name: name, schema: self.lookup(name))
        if case .pending = source.schema { return source }
        if self.sources.updateValue(source, forKey: name) == nil { self.weight += 1 }
        self.lastSource = source
        return source
    }
}
