package import Administration
import Client
package import Core
package import Metadata
import Networking
package import Serving
import Synchronization
package import System

/// One HTTP request and its response, as the router needs them. May be used on any thread.
package protocol APIExchange: Sendable {
    var method: String { get }
    /// Not decoded, without the query.
    var path: String { get }
    /// Not decoded, without the question mark.
    var query: String { get }
    /// The scheme, the host and a proxy's path prefix, by which the client has reached this node.
    var baseURL: String { get }
    /// Whether the request shows signs of a reverse proxy.
    var isProxied: Bool { get }

    func header(_ name: String) -> String?
    /// The whole body, up to the server's limit.
    func readBody() async throws(APIError) -> [UInt8]
    /// The next piece of the body; nil at its end. It counts against the server's limit until it is released.
    func readPiece() async throws(APIError) -> [UInt8]?
    func release(_ count: Int)

    /// Claims further memory for the response, before the work that makes it. Throws if the account has no room.
    func reserveResponse(_ count: Int) async throws(APIError)
    func respond(status: Int, headers: [(String, String)], body: [UInt8])
    func begin(status: Int, headers: [(String, String)])
    /// Returns when there is room for more. Throws if the client has left.
    func writePiece(_ bytes: [UInt8]) async throws(APIError)
    func end()
    /// Closes the connection, so that the client sees that the response is incomplete.
    func abort()
}

/// The broker that serves the API.
package struct APINode: Sendable {
    package let id: NodeID
    package let clusterID: String
    /// Nil if everything is allowed.
    package let authorizer: Authorizer?
    package let metadata: PublishedMetadata
    let turns = AccountTurns()
    let threads: RemoteCallThreads
    let largeBodies: LargeBodies

    /// - Parameter virtual: computes in virtual time; nil in a real process.
    package init(
        id: NodeID, clusterID: String, authorizer: Authorizer?, metadata: PublishedMetadata,
        virtual: BlockingPool? = nil
    ) {
        self.threads = RemoteCallThreads(name: "schemas", virtual: virtual)
        self.largeBodies = LargeBodies(virtual: virtual)
        self.id = id
        self.clusterID = clusterID
        self.authorizer = authorizer
        self.metadata = metadata
    }

    package var image: MetadataImage { self.metadata.current.image }

    /// The leader of the metadata quorum; `none` during an election.
    package var controller: NodeID { self.metadata.current.controller }
}

/// A valid request in progress.
package final class Call: Sendable {
    package let exchange: any APIExchange
    package let caller: Caller
    /// Sends Kafka requests as the caller. Its client is lent until the handler returns.
    package let admin: Admin
    package let node: APINode
    /// As it has arrived; empty if it is streamed.
    package let body: [UInt8]
    /// The id of the route.
    private let operation: String
    private let arguments: Arguments
    private let progress = Mutex(Progress.waiting)

    /// The size from which a streamed response is worth a write.
    package static let pieceSize = 64 * 1024

    private enum Progress {
        case waiting, streaming, complete
    }

    init(
        _ exchange: any APIExchange, caller: Caller, admin: Admin, node: APINode, operation: String,
        arguments: Arguments, body: [UInt8]
    ) {
        self.body = body
        self.exchange = exchange
        self.caller = caller
        self.admin = admin
        self.node = node
        self.operation = operation
        self.arguments = arguments
    }

    package subscript<Value>(parameter: Parameter<Value>) -> Value { self.arguments[parameter] }

    package var baseURL: String { self.exchange.baseURL }

    /// The time of the node's wall clock.
    package var time: Timestamp { self.admin.cluster.wallTime }

    // MARK: Access

    package var subject: Authorizer.Subject { self.caller.subject }

    /// Whether the ACLs allow an operation. A denial is not logged, so use it to filter lists.
    package func allows(
        _ operation: AccessOperation, on type: ResourceType, _ name: String = ResourceType.clusterName
    ) -> Bool {
        self.caller.allows(operation, on: type, name, audit: .probe)
    }

    /// - Throws: 403 unless the ACLs allow the operation. The denial is logged.
    package func require(
        _ operation: AccessOperation, on type: ResourceType, _ name: String = ResourceType.clusterName
    ) throws(APIError) {
        guard !self.caller.allows(operation, on: type, name) else { return }
        let code: ErrorCode =
            switch type {
            case .topic: .topicAuthorizationFailed
            case .group: .groupAuthorizationFailed
            case .transactionalID: .transactionalIDAuthorizationFailed
            default: .clusterAuthorizationFailed
            }
        throw APIError(code, "\(self.caller.principal) needs \(operation) on \(type) '\(name.excerpt)'")
    }

    /// Operators define receivers, use all of them, and silence the cluster's own checks.
    package var isOperator: Bool { self.allows(.alterConfigs, on: .cluster) }

    /// Runs a change that is not a Kafka request, and writes its line of the audit log.
    @discardableResult
    package func audit<Value>(_ resource: String, _ change: () async throws -> Value) async throws -> Value {
        do {
            let value = try await change()
            self.caller.noteChange(of: resource, through: self.operation, failure: nil)
            return value
        } catch {
            self.caller.noteChange(of: resource, through: self.operation, failure: "\(APIError(error).status)")
            throw error
        }
    }

    /// A topic in this node's metadata.
    ///
    /// - Throws: 403 without Describe, whether the topic exists or not; otherwise 404.
    package func topic(named name: String) throws(APIError) -> TopicImage {
        try self.require(.describe, on: .topic, name)
        guard let topic = self.node.image.topic(named: name) else {
            throw APIError(.unknownTopicOrPartition, "topic '\(name.excerpt)' does not exist")
        }
        return topic
    }

    /// Throws for every group while the cluster has no `__consumer_offsets`. Call it before a request that cannot create
    /// the group, because the search for a coordinator would create that topic, or wait in vain if that is impossible.
    ///
    /// - Throws: 403 without the right to `operation`; otherwise 404.
    package func requireOffsetsTopic(to operation: AccessOperation, group id: String) throws(APIError) {
        guard self.node.image.topic(named: InternalTopic.offsets) == nil else { return }
        try self.require(operation, on: .group, id)
        throw .missingGroup(id)
    }

    /// Asks the coordinator of a group.
    ///
    /// - Parameter timeout: nil for that of `admin`.
    /// - Throws: 404 if the group does not exist, or the errors of `Admin.describeGroup`.
    package func group(named id: String, timeout: Interval? = nil) async throws -> DescribedGroup {
        try self.requireOffsetsTopic(to: .describe, group: id)
        let admin = Admin(self.admin.cluster, timeout: timeout ?? self.admin.timeout)
        guard let group = try await admin.describeGroup(id) else { throw APIError.missingGroup(id) }
        return group
    }

    // MARK: The response

    /// Whether the status was sent.
    package var hasBegun: Bool { self.progress.withLock { $0 != .waiting } }

    package func send<Value>(_ value: Value, as reply: Reply<Value>, headers: [(String, String)] = []) async throws {
        let type = reply.type.isEmpty ? [] : [self.exchange.contentType(reply.type)]
        self.progress.withLock { $0 = .complete }
        self.exchange.respond(status: reply.status, headers: type + headers, body: reply.encode(value))
    }

    /// Sends the response that another broker has made for the same route.
    package func send(json: [UInt8], status: Int) {
        self.progress.withLock { $0 = .complete }
        self.exchange.respond(status: status, headers: [self.exchange.contentType()], body: json)
    }

    /// Begins a streamed response. It ends when the handler returns, and is aborted if the handler throws.
    package func begin<Value>(_ reply: Reply<Value>) async throws {
        self.progress.withLock { $0 = .streaming }
        self.exchange.begin(status: reply.status, headers: [self.exchange.contentType(reply.type)])
    }

    /// Returns when there is room for more. Throws if the client has left.
    package func write(_ bytes: [UInt8]) async throws(APIError) { try await self.exchange.writePiece(bytes) }

    /// Ends the response; later calls do nothing. The router calls it after the handler.
    package func finish(_ error: APIError?) {
        switch self.progress.withLock({ Swift.exchange(&$0, with: .complete) }) {
        case .waiting: self.exchange.respond(error ?? APIError(status: 500, "the handler sent no response"))
        case .streaming: if error == nil { self.exchange.end() } else { self.exchange.abort() }
        case .complete: break
        }
    }

    // MARK: Streamed bodies

    package func values<Value>(_ body: StreamedBody<Value>) -> StreamedValues<Value> {
        StreamedValues(call: self, input: body.input)
    }
}

extension APIError {
    fileprivate static func missingGroup(_ id: String) -> APIError {
        APIError(.groupIDNotFound, "group '\(id.excerpt)' does not exist")
    }
}

extension APIExchange {
    /// The path under which a proxy serves this node, without a final slash; empty if it names none that is plain.
    ///
    /// Any client can send the header, so it is used only for links in that client's own response.
    var pathPrefix: String {
        let segments = (self.header("x-forwarded-prefix") ?? "").split(separator: "/").map(String.init)
        let prefix = segments.map { "/" + $0 }.joined()
        return prefix.utf8.count <= 200 && prefix.percentEncoded(keeping: "/-._~%:@") == prefix ? prefix : ""
    }

    func respond(_ error: APIError, headers: [(String, String)] = []) {
        self.respond(status: error.status, headers: [self.contentType()] + headers, body: error.body)
    }

    /// The header for a response of this type. JSON gets a type of the schema registry if `Accept` begins with that type.
    fileprivate func contentType(_ type: String = RouteDeclaration.jsonType) -> (String, String) {
        let preferred = (self.header("accept") ?? "").prefix { $0 != "," }.lowercased()
        let registryTypes = ["application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json"]
        return (
            "Content-Type", type == RouteDeclaration.jsonType && registryTypes.contains(preferred) ? preferred : type
        )
    }
}
