package import Core
package import Foundation
package import Generator
package import Messages
import Wire

/// An API with the versions for which requests are generated.
package struct FuzzedAPI: Hashable, Sendable {
    package var key: APIKey
    package var versions: ClosedRange<Int16>

    package init(_ key: APIKey, _ versions: ClosedRange<Int16>) {
        self.key = key
        self.versions = versions
    }
}

/// Generates requests from the schemas, as frames without the length field. The sequence depends only on the seed and
/// the responses.
package struct RequestGenerator {
    /// How much a request differs from a valid one.
    private enum Mood {
        case sound
        /// Some fields have extreme values.
        case nearlySound
        case absurd
        /// Bytes were changed, deleted or inserted.
        case damaged
    }

    private let schemas: RequestSchemas
    private let apis: [FuzzedAPI]
    private var values: HostileValues
    private var mood = Mood.sound
    /// Whether an array of the current request may still be made very long by repeating an element.
    private var mayRepeat = false
    private var depth = 0
    /// One in so many requests that are not sound may have an array of megabytes.
    package var longArrayInterval = 300

    /// The maximum size of a repeated array.
    private static let repeatedBytesMax = 3 << 20
    /// The request size above which arrays get no further elements.
    private static let ordinaryBytesMax = 64 << 10

    /// - Parameter apis: the APIs to generate; at least one, and each must have a schema.
    package init(schemas: RequestSchemas, apis: [FuzzedAPI], clusterID: String, seed: UInt64) {
        self.schemas = schemas
        self.apis = apis.filter { schemas[$0.key] != nil }
        self.values = HostileValues(clusterID: clusterID, random: SeededRandom(seed: seed))
    }

    /// Generates the next request with header and body.
    package mutating func next() -> ByteSlice { self.next(self.nextAPI()) }

    /// The API of the next request.
    mutating func nextAPI() -> FuzzedAPI { self.apis[self.values.below(self.apis.count)] }

    mutating func next(_ api: FuzzedAPI) -> ByteSlice {
        let request = self.request(of: api)
        self.values.identities.note(request, api.key)
        return request
    }

    /// Extracts ids from a response for later requests. The sequence of requests is reproducible only if the responses
    /// are the same.
    package mutating func learn(from answer: ByteSlice) { self.values.identities.learn(from: answer) }

    private mutating func request(of api: FuzzedAPI) -> ByteSlice {
        // A modified request could contain the id of a real node, which would then be removed from the cluster.
        self.mood = api.key == .unregisterBroker ? .sound : self.nextMood()
        self.mayRepeat = self.mood != .sound && self.values.isOneIn(self.longArrayInterval)
        self.values.begin(api.key)
        var version = api.versions.lowerBound + Int16(self.values.below(api.versions.count))
        let known = version
        if self.mood == .absurd, self.values.isOneIn(20) { version = Int16(truncatingIfNeeded: self.values.integer()) }
        var writer = ByteWriter()
        writer.writeInt16(api.key.rawValue)
        writer.writeInt16(version)
        writer.writeInt32(Int32(truncatingIfNeeded: self.values.integer()))
        if self.isHostile { self.writeHostileString(compact: false, into: &writer) } else { writer.writeInt16(-1) }
        if APITable.requestHeaderVersion(for: api.key, version: known) >= 2 { writer.writeUnsignedVarint(0) }
        if let layout = self.schemas[api.key] {
            self.write(layout.message.fields, RequestShape(layout: layout, version: known), into: &writer)
        }
        let bytes = writer.finish()
        return self.mood == .damaged ? self.values.damage(bytes) : bytes
    }

    private mutating func nextMood() -> Mood {
        switch self.values.below(20) {
        case 0..<5: .sound
        case 5..<13: .nearlySound
        case 13..<16: .absurd
        default: .damaged
        }
    }

    /// Whether the current value should be invalid.
    private var isHostile: Bool {
        mutating get {
            switch self.mood {
            case .sound: false
            case .nearlySound, .damaged: self.values.isOneIn(12)
            case .absurd: self.values.isOneIn(2)
            }
        }
    }
}

/// The structures of a message in one version.
private struct RequestShape {
    let layout: MessageLayout
    let version: Int16

    func isCompact(_ field: FieldDefinition) -> Bool {
        self.layout.message.isFlexible(self.version) && !field.isInflexible
    }
}

// MARK: Fields

extension RequestGenerator {
    private mutating func write(_ fields: [FieldDefinition], _ shape: RequestShape, into writer: inout ByteWriter) {
        let present = fields.filter { $0.versions.contains(shape.version) }
        for field in present where field.tag == nil { self.write(field, shape, into: &writer) }
        guard shape.layout.message.isFlexible(shape.version) else { return }
        var tagged: [(tag: UInt32, content: ByteSlice)] = []
        for field in present.sorted(by: { ($0.tag ?? 0) < ($1.tag ?? 0) }) {
            guard let tag = field.tag, self.values.isOneIn(2) else { continue }
            var content = ByteWriter()
            self.write(field, shape, into: &content)
            tagged.append((tag, content.finish()))
        }
        if self.isHostile { tagged.append((UInt32(50 + self.values.below(1 << 20)), ByteSlice([1, 2, 3]))) }
        writer.writeUnsignedVarint(UInt32(tagged.count))
        for (tag, content) in tagged {
            writer.writeUnsignedVarint(tag)
            writer.writeUnsignedVarint(UInt32(content.count))
            writer.writeRaw(content)
        }
    }

    private mutating func write(_ field: FieldDefinition, _ shape: RequestShape, into writer: inout ByteWriter) {
        let compact = shape.isCompact(field)
        let mayBeNull = field.nullable?.contains(shape.version) ?? false
        let isNull =
            (mayBeNull && self.values.isOneIn(3)) || (field.type.isNullable && self.isHostile && self.values.isOneIn(8))
        switch field.type {
        case .array(let element):
            if isNull { return writer.writeCount(-1, compact: compact) }
            self.writeArray(of: element, field, shape, compact: compact, into: &writer)
        case .structure:
            if field.nullable != nil {
                if field.tag != nil {
                    writer.writeUnsignedVarint(isNull ? 0 : 1)
                } else {
                    writer.writeInt8(isNull ? -1 : 1)
                }
                if isNull { return }
            }
            self.write(field.type, field, shape, compact: compact, into: &writer)
        case .string where isNull: writer.writeStringLength(-1, compact: compact)
        case .bytes where isNull, .records where isNull: writer.writeCount(-1, compact: compact)
        default: self.write(field.type, field, shape, compact: compact, into: &writer)
        }
    }

    private mutating func writeArray(
        of element: FieldType, _ field: FieldDefinition, _ shape: RequestShape, compact: Bool,
        into writer: inout ByteWriter
    ) {
        if self.mayRepeat, self.values.isOneIn(2) {
            self.mayRepeat = false
            var one = ByteWriter()
            self.write(element, field, shape, compact: compact, into: &one)
            let bytes = one.finish()
            let count = min(1_000_000, Self.repeatedBytesMax / max(1, bytes.count))
            writer.writeCount(count, compact: compact)
            // A node answers equal elements once, so some arrays have a number in each element.
            let place = bytes.count >= 4 && self.values.isOneIn(2) ? self.values.below(bytes.count - 3) : nil
            for index in 0..<count {
                guard let place else {
                    writer.writeRaw(bytes)
                    continue
                }
                writer.writeRaw(bytes[0..<place])
                writer.writeInt32(Int32(index))
                writer.writeRaw(bytes[place + 4..<bytes.count])
            }
            return
        }
        let isFull = writer.count > Self.ordinaryBytesMax
        let count = isFull ? 0 : self.values.below(self.mood == .absurd ? 6 : 3) + (self.values.isOneIn(4) ? 0 : 1)
        let claimed = self.isHostile && self.values.isOneIn(3) ? Int(truncatingIfNeeded: self.values.integer()) : count
        writer.writeCount(Int(Int32(truncatingIfNeeded: claimed)), compact: compact)
        for _ in 0..<count { self.write(element, field, shape, compact: compact, into: &writer) }
    }

    private mutating func write(
        _ type: FieldType, _ field: FieldDefinition, _ shape: RequestShape, compact: Bool, into writer: inout ByteWriter
    ) {
        switch type {
        case .bool: writer.writeBoolean(self.values.isOneIn(2))
        case .int8: writer.writeInt8(Int8(truncatingIfNeeded: self.integer(field)))
        case .int16, .uint16: writer.writeInt16(Int16(truncatingIfNeeded: self.integer(field)))
        case .int32, .uint32: writer.writeInt32(Int32(truncatingIfNeeded: self.integer(field)))
        case .int64: writer.writeInt64(self.integer(field))
        case .float64: writer.writeFloat64(self.isHostile ? .nan : 1)
        case .uuid: writer.writeUUID(self.values.uuid())
        case .string:
            if self.isHostile {
                self.writeHostileString(compact: compact, into: &writer)
            } else {
                writer.writeString(self.values.plainString(field), compact: compact)
            }
        case .bytes: writer.writeBytes(self.bytes(field), compact: compact)
        case .records: writer.writeBytes(self.values.records(isSound: !self.isHostile), compact: compact)
        case .structure(let name): self.write(shape.layout[name]?.fields ?? [], shape, into: &writer)
        case .array: preconditionFailure("an element is never an array")
        }
    }

    private mutating func integer(_ field: FieldDefinition) -> Int64 {
        self.isHostile ? self.values.integer(field) : self.values.plainInteger(field)
    }

    private mutating func writeHostileString(compact: Bool, into writer: inout ByteWriter) {
        let bytes = self.values.hostileString()
        let lies = self.mood == .absurd && self.values.isOneIn(10)
        writer.writeStringLength(
            lies ? Int(Int16(truncatingIfNeeded: self.values.integer())) : bytes.count, compact: compact)
        writer.writeRaw(bytes)
    }

    /// The value of a bytes field. An embedded request is generated like any other.
    private mutating func bytes(_ field: FieldDefinition) -> ByteSlice {
        guard field.name == "RequestData", self.depth == 0 else { return self.values.bytes() }
        let (mood, mayRepeat) = (self.mood, self.mayRepeat)
        self.depth += 1
        defer {
            self.depth -= 1
            (self.mood, self.mayRepeat) = (mood, mayRepeat)
        }
        return self.next()
    }
}

/// The schemas of all requests.
package struct RequestSchemas: Sendable {
    private let layouts: [Int16: MessageLayout]

    /// Reads the schemas of the package at `root`. Throws if one cannot be read.
    package init(packageAt root: URL) throws {
        var layouts: [Int16: MessageLayout] = [:]
        for target in GeneratedTarget.all(packageAt: root) where target.folder.lastPathComponent == "KafkaProtocol" {
            for (_, message) in try target.messages() where message.kind == .request {
                if let key = message.key { layouts[key] = try MessageLayout(message) }
            }
        }
        self.layouts = layouts
    }

    package subscript(key: APIKey) -> MessageLayout? { self.layouts[key.rawValue] }
}
