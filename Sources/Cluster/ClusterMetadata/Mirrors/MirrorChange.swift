package import ApusCore
package import Authorization
package import KafkaPrimitives

/// A change that a broker asks of the controller. Each can be repeated.
///
/// The reply has an optional `MirrorRefusal` for each topic of `follow` and `move`, and one for the others.
package enum MirrorChange: Equatable, Sendable {
    case create(MirrorLink)
    /// Fails if the link has changed meanwhile.
    case replace(MirrorLink, by: MirrorLink)
    /// Its promoted topics become ordinary ones.
    case delete(link: Int64)
    /// Creates the topics, or gives them the source's partitions and configs.
    case follow([FollowedTopic], link: Int64)
    case move([MovedTopic], link: Int64)
    /// All ACLs that the link should have here. Those that it has added before and that are missing are removed.
    case grant([AccessControlEntry], link: Int64)
    /// Adds to the gaps of a topic. A controller of 0.3.0 refuses it.
    case note(CopyGaps, topic: TopicID)

    /// The most partitions that one change adds, and the most topics that it has. Its records must fit into a batch.
    package static let partitionsMax = 4000
    package static let topicsMax = 200
}

/// A topic as the source describes it.
package struct FollowedTopic: Equatable, Sendable {
    package var name: String
    package var sourceID: TopicID
    package var partitionCount: Int32
    /// Nil leaves them as they are, or makes a new topic keep its records forever.
    package var configs: [Config]?
    /// A later value of `MirrorTopic.safeSince`.
    package var safeSince: Timestamp?

    package struct Config: Equatable, Sendable {
        package var name: String
        package var value: String

        package init(_ name: String, _ value: String) { (self.name, self.value) = (name, value) }
    }

    package init(name: String, sourceID: TopicID, partitionCount: Int32, configs: [Config]?) {
        self.name = name
        self.sourceID = sourceID
        self.partitionCount = partitionCount
        self.configs = configs
    }
}

/// A cause of a transition of `MirrorTopic`.
package enum MirrorMove: Equatable, Sendable {
    case fail(reason: String)
    case retry
    case beginPromotion
    case endPromotion
    /// See `MirrorTopic.promotedEnds`.
    case promote(ends: Int64)
    case failOver
}

package struct MovedTopic: Equatable, Sendable {
    package var id: TopicID
    package var move: MirrorMove
    /// Of a failure. The causes follow all topics in the payload, because 0.3.0 neither sends nor reads them.
    package var cause: MirrorCause?

    package init(_ id: TopicID, _ move: MirrorMove, cause: MirrorCause? = nil) {
        (self.id, self.move, self.cause) = (id, move, cause)
    }
}

package struct MirrorRefusal: Error, Equatable, Sendable, CustomStringConvertible {
    package var code: ErrorCode
    package var description: String

    package init(_ code: ErrorCode, _ description: String) { (self.code, self.description) = (code, description) }
}

// MARK: - Payloads

extension MirrorChange: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        switch try Int(from: &reader) {
        case 0: self = .create(try reader.part())
        case 1: self = .replace(try reader.part(), by: try reader.part())
        case 2: self = .delete(link: try reader.part())
        case 3: self = .follow(try reader.part(), link: try reader.part())
        case 4:
            var topics = try [MovedTopic](from: &reader)
            let link = try Int64(from: &reader)
            let causes = reader.remaining > 0 ? try [String](from: &reader) : []
            for (index, cause) in zip(topics.indices, causes) { topics[index].cause = MirrorCause(rawValue: cause) }
            self = .move(topics, link: link)
        case 5: self = .grant(try reader.part(), link: try reader.part())
        case 6: self = .note(try reader.part(), topic: try reader.part())
        default: throw reader.failure(.unsupportedVersion)
        }
    }

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .create(let link): writer.put(0, link)
        case .replace(let old, let new): writer.put(1, old, new)
        case .delete(let link): writer.put(2, link)
        case .follow(let topics, let link): writer.put(3, topics, link)
        case .move(let topics, let link): writer.put(4, topics, link, topics.map { $0.cause?.rawValue ?? "" })
        case .grant(let entries, let link): writer.put(5, entries, link)
        case .note(let gaps, let topic): writer.put(6, gaps, topic)
        }
    }
}

extension FollowedTopic: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(
            name: try reader.part(), sourceID: try reader.part(), partitionCount: try reader.part(),
            configs: try [Config]?(from: &reader))
        self.safeSince = try Timestamp?(from: &reader)
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.name, self.sourceID, self.partitionCount, self.configs, self.safeSince)
    }
}

extension FollowedTopic.Config: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) { self.init(try reader.part(), try reader.part()) }

    package func encode(into writer: inout ByteWriter) { writer.put(self.name, self.value) }
}

extension MovedTopic: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.id = try reader.part()
        switch try Int(from: &reader) {
        case 0: self.move = .fail(reason: try reader.part())
        case 1: self.move = .retry
        case 2: self.move = .beginPromotion
        case 3: self.move = .endPromotion
        case 4: self.move = .promote(ends: try reader.part())
        case 5: self.move = .failOver
        default: throw reader.failure(.unsupportedVersion)
        }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.put(self.id)
        switch self.move {
        case .fail(let reason): writer.put(0, reason)
        case .retry: writer.put(1)
        case .beginPromotion: writer.put(2)
        case .endPromotion: writer.put(3)
        case .promote(let ends): writer.put(4, ends)
        case .failOver: writer.put(5)
        }
    }
}

extension MirrorRefusal: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(ErrorCode(rawValue: try reader.readInt16()), try reader.part())
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt16(self.code.rawValue)
        writer.put(self.description)
    }
}

extension AccessControlEntry: ReportPart {
    package init(from reader: inout ByteReader) throws(DecodeError) {
        self.init(
            resourceType: ResourceType(rawValue: try reader.readInt8()), resourceName: try reader.part(),
            patternType: PatternType(rawValue: try reader.readInt8()), principal: try reader.part(),
            host: try reader.part(), operation: AccessOperation(rawValue: try reader.readInt8()),
            permission: AccessPermission(rawValue: try reader.readInt8()))
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt8(self.resourceType.rawValue)
        writer.put(self.resourceName)
        writer.writeInt8(self.patternType.rawValue)
        writer.put(self.principal, self.host)
        writer.writeInt8(self.operation.rawValue)
        writer.writeInt8(self.permission.rawValue)
    }
}
