package import Core

/// The owner of record locks: a share session, and those that replace it.
package struct ShareHolder: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package static func < (lhs: ShareHolder, rhs: ShareHolder) -> Bool { lhs.rawValue < rhs.rawValue }
}

/// An error response for a share session or a share partition.
package struct ShareRefusal: Error, Hashable, Sendable {
    package let code: ErrorCode
    package let message: String?

    package init(_ code: ErrorCode, _ message: String? = nil) {
        self.code = code
        self.message = message
    }
}

/// What a consumer has done with consecutive offsets.
package struct ShareAcknowledgement: Hashable, Sendable {
    /// The raw values are defined by the protocol.
    package enum Kind: Int8, Sendable {
        /// The offset has no record.
        case gap, accept, release, reject, renew
    }

    package let firstOffset: Offset
    /// Inclusive.
    package let lastOffset: Offset
    package let kind: Kind

    package init(_ firstOffset: Offset, _ lastOffset: Offset, _ kind: Kind) {
        self.firstOffset = firstOffset
        self.lastOffset = lastOffset
        self.kind = kind
    }
}

extension AcknowledgementMessage {
    package init(_ acknowledgement: ShareAcknowledgement) {
        self.init()
        self.firstOffset = acknowledgement.firstOffset
        self.lastOffset = acknowledgement.lastOffset
        self.acknowledgeTypes = [acknowledgement.kind.rawValue]
    }
}

extension [ShareAcknowledgement] {
    /// Checks and appends the next range of a request, which has one type, or one for each offset.
    package mutating func append(
        from first: Offset, through last: Offset, types: [Int8], mayRenew: Bool
    ) throws(ShareRefusal) {
        guard first <= last, self.last.map({ $0.lastOffset < first }) ?? true else {
            throw ShareRefusal(.invalidRequest, "the acknowledged ranges must be ascending and must not overlap")
        }
        guard types.count == 1 || Int64(types.count - 1) == last - first else {
            throw ShareRefusal(.invalidRequest, "an acknowledged range needs one type, or one for each offset")
        }
        var from = 0
        for (index, type) in types.enumerated() where index == types.count - 1 || types[index + 1] != type {
            guard let kind = ShareAcknowledgement.Kind(rawValue: type) else {
                throw ShareRefusal(.invalidRequest, "the acknowledgement type \(type) does not exist")
            }
            guard kind != .renew || mayRenew else {
                throw ShareRefusal(.invalidRequest, "a renewal needs version 2 of the request, with IsRenewAck")
            }
            self.append(
                ShareAcknowledgement(first + Int64(from), index == types.count - 1 ? last : first + Int64(index), kind))
            from = index + 1
        }
    }
}

/// Counts what has happened to the records of share partitions.
package struct ShareTally: Hashable, Sendable {
    package var delivered: Int64 = 0
    /// Those of `delivered` that had been delivered before.
    package var redelivered: Int64 = 0
    package var accepted: Int64 = 0
    package var rejected: Int64 = 0
    /// By their consumer, or because its session ended.
    package var released: Int64 = 0
    /// Their lock ended.
    package var expired: Int64 = 0
    /// Released or expired at the limit of deliveries, and kept without a dead letter.
    package var givenUp: [Offset] = []
    /// Their dead letters were acknowledged.
    package var dead: Int64 = 0

    package init() {}
}
