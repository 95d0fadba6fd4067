package import Core
package import Metadata
package import Wire

/// A record of `__apus_schemas`. A nil value is a tombstone.
///
/// A key is version 0, the kind, and what identifies the entry. A value is version 0 and the fields, to which later releases
/// may add. Numbers are big-endian, and each text has a compact length. Keys of other versions and kinds are skipped.
///
/// An owner is the account for whose share the entry counts; it is empty for operators.
package enum RegistryRecord: CoordinatorRecord, Equatable {
    case schema(SchemaKey, StoredSchema?, owner: String = "")
    case version(VersionKey, (id: Int32, isDeleted: Bool)?, owner: String = "")
    case settings(Subject, RegistrySettings?, owner: String = "")
    /// No earlier id of the context is given to a new schema. The owner has created the context; an empty one is not stored.
    case nextID(context: ExactText, Int32, owner: String = "")
    /// The same for all contexts. It covers what the log has lost up to the leader epoch. See `IDClock` for the lead; 0 is not stored.
    case floor(Int32, epoch: LeaderEpoch, lead: Int32 = 0)
    /// The hashes of the schema that the id had before its permanent deletion. Records may still name that schema.
    case formerSchema(SchemaKey, guid: KafkaUUID, fingerprint: KafkaUUID)

    private enum Kind: Int8 {
        case schema = 1
        case version, settings, nextID, floor, formerSchema
    }

    package var producer: TransactionalProducer? { nil }

    package static func marker(_ producer: TransactionalProducer, isCommit: Bool) -> Self? { nil }

    package static func == (lhs: RegistryRecord, rhs: RegistryRecord) -> Bool { lhs.encoded() == rhs.encoded() }

    package func encoded() -> EncodedRecord {
        var key = ByteWriter(capacity: 64)
        var value = ByteWriter(capacity: 64)
        var isTombstone = false
        key.writeInt8(0)
        value.writeInt8(0)
        switch self {
        case .schema(let id, let schema, let owner):
            key.writeInt8(Kind.schema.rawValue)
            key.writeLongString(id.context.text)
            key.writeInt32(id.id)
            value.writeLongString(owner)
            schema?.encode(into: &value)
            isTombstone = schema == nil
        case .version(let name, let version, let owner):
            key.writeInt8(Kind.version.rawValue)
            key.writeLongString(name.subject.description)
            key.writeInt32(name.number)
            value.writeLongString(owner)
            value.writeInt32(version?.id ?? 0)
            value.writeBoolean(version?.isDeleted == true)
            isTombstone = version == nil
        case .settings(let scope, let settings, let owner):
            key.writeInt8(Kind.settings.rawValue)
            key.writeLongString(scope.description)
            value.writeLongString(owner)
            settings?.encode(into: &value)
            isTombstone = settings == nil
        case .nextID(let context, let id, let owner):
            key.writeInt8(Kind.nextID.rawValue)
            key.writeLongString(context.text)
            value.writeInt32(id)
            if !owner.isEmpty { value.writeLongString(owner) }
        case .floor(let id, let epoch, let lead):
            key.writeInt8(Kind.floor.rawValue)
            value.writeInt32(id)
            value.writeInt32(epoch.rawValue)
            if lead != 0 { value.writeInt32(lead) }
        case .formerSchema(let id, let guid, let fingerprint):
            key.writeInt8(Kind.formerSchema.rawValue)
            key.writeLongString(id.context.text)
            key.writeInt32(id.id)
            value.writeUUID(guid)
            value.writeUUID(fingerprint)
        }
        return EncodedRecord(key: key.finish(), value: isTombstone ? nil : value.finish())
    }

    package static func decode(_ record: EncodedRecord, producer: TransactionalProducer?) throws(DecodeError) -> Self? {
        var key = ByteReader(record.key)
        guard try key.readInt8() == 0, let kind = Kind(rawValue: try key.readInt8()) else { return nil }
        var value = ByteReader(record.value ?? .empty)
        let isTombstone = record.value == nil
        if !isTombstone, try value.readInt8() != 0 { throw value.failure(.unsupportedVersion) }
        switch kind {
        case .schema:
            let context = ExactText(try key.readLongString())
            let id = SchemaKey(try key.readInt32(), in: context)
            guard !isTombstone else { return .schema(id, nil) }
            let owner = try value.readLongString()
            return .schema(id, try StoredSchema(from: &value), owner: owner)
        case .version:
            let name = VersionKey(Subject(try key.readLongString()), try key.readInt32())
            guard !isTombstone else { return .version(name, nil) }
            let owner = try value.readLongString()
            return .version(name, (try value.readInt32(), try value.readBoolean()), owner: owner)
        case .settings:
            let scope = Subject(try key.readLongString())
            guard !isTombstone else { return .settings(scope, nil) }
            let owner = try value.readLongString()
            return .settings(scope, try RegistrySettings(from: &value), owner: owner)
        case .nextID:
            let context = ExactText(try key.readLongString())
            let id = try value.readInt32()
            guard value.remaining > 0 else { return .nextID(context: context, id) }
            return .nextID(context: context, id, owner: try value.readLongString())
        case .floor:
            let id = try value.readInt32()
            let epoch = LeaderEpoch(try value.readInt32())
            guard value.remaining > 0 else { return .floor(id, epoch: epoch) }
            return .floor(id, epoch: epoch, lead: try value.readInt32())
        case .formerSchema:
            let context = ExactText(try key.readLongString())
            let id = SchemaKey(try key.readInt32(), in: context)
            return .formerSchema(id, guid: try value.readUUID(), fingerprint: try value.readUUID())
        }
    }
}

extension StoredSchema {
    fileprivate init(from reader: inout ByteReader) throws(DecodeError) {
        guard let format = SchemaFormat(rawValue: try reader.readLongString()) else {
            throw reader.failure(.unsupportedVersion)
        }
        self.init(format: format, text: try reader.readLongString())
        for _ in 0..<(try reader.readArrayCount(compact: true) ?? 0) {
            self.references.append(
                Reference(
                    name: try reader.readLongString(), subject: try reader.readLongString(),
                    version: try reader.readInt32()))
        }
        let metadata = try reader.readLongString()
        let ruleSet = try reader.readLongString()
        self.metadata = metadata.isEmpty ? nil : metadata
        self.ruleSet = ruleSet.isEmpty ? nil : ruleSet
        self.guid = try reader.readUUID()
        self.fingerprint = try reader.readUUID()
    }

    fileprivate func encode(into writer: inout ByteWriter) {
        writer.writeLongString(self.format.rawValue)
        writer.writeLongString(self.text)
        writer.writeCount(self.references.count, compact: true)
        for reference in self.references {
            writer.writeLongString(reference.name)
            writer.writeLongString(reference.subject)
            writer.writeInt32(reference.version)
        }
        writer.writeLongString(self.metadata ?? "")
        writer.writeLongString(self.ruleSet ?? "")
        writer.writeUUID(self.guid)
        writer.writeUUID(self.fingerprint)
    }
}

extension RegistrySettings {
    fileprivate init(from reader: inout ByteReader) throws(DecodeError) {
        self.init()
        self.level = Level(rawValue: try reader.readLongString())
        self.normalizes = Bool(try reader.readLongString())
        self.mode = Mode(rawValue: try reader.readLongString())
        self.isForced = try reader.readBoolean()
        if reader.remaining > 0 { self.validates = Bool(try reader.readLongString()) }
    }

    fileprivate func encode(into writer: inout ByteWriter) {
        for text in [self.level?.rawValue, self.normalizes?.description, self.mode?.rawValue] {
            writer.writeLongString(text ?? "")
        }
        writer.writeBoolean(self.isForced)
        if let validates = self.validates { writer.writeLongString(validates.description) }
    }
}
