import Core
import Metadata
import Networking
import Serving
import System

/// The threads that parse large bodies, and the turns of accounts on them.
///
/// They are apart from the threads for schemas, so that a batch of plain records never waits for the check of a schema.
struct LargeBodies: Sendable {
    fileprivate let threads: RemoteCallThreads
    fileprivate let turns = AccountTurns()

    /// A body up to this size takes milliseconds, so the task of its request parses it.
    static let smallBytesMax = 256 << 10

    init(virtual: BlockingPool?) { self.threads = RemoteCallThreads(name: "bodies", virtual: virtual) }
}

extension RouteDeclaration {
    /// `authorize` for a right that the handler or its Kafka request checks anyway. A small body is left to the later
    /// check, so that the audit log has one decision for an ordinary request.
    package mutating func authorizeLargeBodies(_ check: @escaping @Sendable (Call) throws -> Void) {
        self.authorize { call in
            if call.body.count > LargeBodies.smallBytesMax { try check(call) }
        }
    }
}

extension Call {
    /// Parses a body that the handler has read itself, under the same rules as a declared body.
    package func parse<Value>(_ bytes: [UInt8], as input: Input<Value>) async throws -> Value {
        try await self.parse(bytes) { try input.value(of: $0) }
    }

    /// Parses a small body at once, and a large body in a turn. Operators need no turn.
    ///
    /// - Throws: 403 for a large body from a user without any right. Many bodies name the resources that decide about
    ///   their request, but no such resource can admit this user.
    func parse<Value: Sendable>(_ bytes: [UInt8], with read: @escaping @Sendable ([UInt8]) throws -> Value)
        async throws -> Value
    {
        guard bytes.count > LargeBodies.smallBytesMax else { return try read(bytes) }
        let large = self.node.largeBodies
        let work: @Sendable () throws -> Value = { try read(bytes) }
        if self.isOperator { return try await large.threads.result(of: work) }
        guard self.hasAnyRight else {
            throw APIError.denied("\(self.caller.principal) needs an ACL to send a body of more than 256 KiB")
        }
        return try await large.turns.run(for: self.caller.account) { try await large.threads.result(of: work) }
    }

    private var hasAnyRight: Bool {
        guard let authorizer = self.node.authorizer else { return true }
        let list = self.node.image.accessControl
        let types: [ResourceType] = [.topic, .group, .cluster, .transactionalID, .user]
        let operations: [AccessOperation] = [
            .write, .read, .create, .delete, .alter, .describe, .alterConfigs, .describeConfigs, .clusterAction,
            .createTokens,
        ]
        return types.contains { type in
            operations.contains { authorizer.allowsAny($0, by: self.subject, on: type, in: list) }
        }
    }
}
