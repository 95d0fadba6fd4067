import Client
import Core
import Messages
import Metadata
import Networking
import System

/// Clients of a `TestNode` with different addresses. Simulated connections have no authentication, so ACLs distinguish
/// clients by address.
extension TestNode {
    /// The network from the perspective of a machine with another address.
    final class Machine: VirtualNetwork, Sendable {
        private let streams: TestStreams
        let host: String

        init(host: String, streams: TestStreams) {
            self.host = host
            self.streams = streams
        }

        func listen(host: String, port: UInt16) throws(SystemError) -> any VirtualListener {
            try self.streams.listen(host: host, port: port)
        }

        func connect(
            host: String, port: UInt16, completion: @escaping @Sendable (Result<any VirtualStream, CloseReason>) -> Void
        ) -> any VirtualConnecting {
            self.streams.connect(from: self.host, port: port, completion: completion)
        }
    }

    /// A client that connects from `host`.
    func client(on host: String) -> (runtime: ClientRuntime, cluster: ClusterClient) {
        let runtime = ClientRuntime(
            loop: self.machine.makeLoop("client-\(host)"), network: Machine(host: host, streams: self.streams))
        let cluster = ClusterClient(
            ClientConfiguration(bootstrapServers: [BootstrapServer(host: "127.0.0.1", port: 9092)]), runtime: runtime)
        return (runtime, cluster)
    }

    /// Sends a request to any broker and runs until the response.
    func ask<Message: KafkaRequest>(
        _ message: Message, through cluster: ClusterClient
    ) throws -> Message.Response {
        let answer = Answer<Result<Message.Response, ClientError>>()
        cluster.loop.execute {
            cluster.ask(message, of: .anyBroker, deadline: cluster.loop.now + .seconds(10)) { answer.value = $0 }
        }
        guard self.machine.run(until: { answer.value != nil }), let result = answer.value else {
            throw ClientError(.timedOut, "no answer in virtual time")
        }
        return try result.get()
    }

    /// Adds an ACL for all principals on `host`.
    func permit(
        _ operation: AccessOperation, on type: ResourceType, _ name: String, from host: String,
        _ permission: AccessPermission = .allow
    ) throws {
        var creation = CreateAclsRequest.AclCreation()
        creation.resourceType = type.rawValue
        creation.resourceName = name
        creation.resourcePatternType = PatternType.literal.rawValue
        creation.principal = "User:*"
        creation.host = host
        creation.operation = operation.rawValue
        creation.permissionType = permission.rawValue
        var request = CreateAclsRequest()
        request.creations = [creation]
        let error = try self.ask(request).results.first?.errorCode
        guard error == .noError else { throw ClientError(.refused(error ?? .unknownServerError), "adding an ACL") }
    }

    /// Removes every ACL for `host`.
    func forget(host: String) throws {
        var filter = DeleteAclsRequest.DeleteAclsFilter()
        filter.resourceTypeFilter = ResourceType.any.rawValue
        filter.resourceNameFilter = nil
        filter.patternTypeFilter = PatternType.any.rawValue
        filter.principalFilter = nil
        filter.hostFilter = host
        filter.operation = AccessOperation.any.rawValue
        filter.permissionType = AccessPermission.any.rawValue
        var request = DeleteAclsRequest()
        request.filters = [filter]
        _ = try self.ask(request)
    }
}
