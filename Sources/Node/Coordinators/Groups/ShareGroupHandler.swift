import ApusCore
import Authorization
import ClusterMetadata
import Groups
import KafkaProtocol
import Networking
import Serving

/// The members of share groups (KIP-932).
///
/// ShareGroupHeartbeat, key 76, version 1.
/// ShareGroupDescribe, key 77, version 1.
///
/// Both return UNSUPPORTED_VERSION while the feature `share.version` is 0.
struct ShareGroupHandler: Sendable {
    let calls: GroupCalls

    func heartbeat(_ request: Request) throws {
        let message = try request.decode(ShareGroupHeartbeatRequest.self)
        let waiting = request.withoutBytes()
        let refusal =
            self.calls.shareRefusal(of: message.groupId, request)
            ?? request.denial(topics: message.subscribedTopicNames ?? []).map { ($0, nil) }
        if let refusal { return Self.refuse(waiting, refusal.code, refusal.message) }
        self.calls.askAdmitted(waiting, of: message.groupId, .shareHeartbeat(message)) { reply in
            switch reply {
            case .answer(.shareHeartbeat(let response)): waiting.respond(response)
            case .answer: preconditionFailure("the response of the coordinator has another type")
            case .refused(let error): Self.refuse(waiting, error, nil)
            }
        }
    }

    private static func refuse(_ request: Request, _ error: ErrorCode, _ message: String?) {
        var response = ShareGroupHeartbeatResponse()
        response.errorCode = error
        response.errorMessage = message
        request.respond(response)
    }

    func describe(_ request: Request) throws {
        let message = try request.decode(ShareGroupDescribeRequest.self)
        let waiting = request.withoutBytes()
        self.calls.describe(
            message.groupIds, for: waiting, isEnabled: self.calls.services.metadata.current.image.hasShareGroups,
            includesOperations: message.includeAuthorizedOperations
        ) { (groups: [ShareGroupDescribeResponse.DescribedGroup]) in
            var response = ShareGroupDescribeResponse()
            response.groups = groups
            waiting.respond(response)
        }
    }
}

extension GroupCalls {
    /// The error for a request about a share group, if the feature is off or the caller may not use the group.
    func shareRefusal(of group: String, _ request: Request) -> (code: ErrorCode, message: String?)? {
        guard self.services.metadata.current.image.hasShareGroups else {
            let remedy = "Turn them on with `apus features upgrade --feature share.version=1`."
            return (.unsupportedVersion, "Share groups are off in this cluster. \(remedy)")
        }
        return request.denial(.group, group).map { ($0, nil) }
    }
}

extension ShareGroupDescribeResponse.DescribedGroup: GroupDescription {
    static func question(_ group: String) -> GroupRequest { .describeShareGroup(group) }

    static func of(_ answer: GroupAnswer) -> Self? {
        guard case .describeShareGroup(let description) = answer else { return nil }
        return description
    }

    var topicNames: [String] { self.members.flatMap(\.assignment.topicPartitions).map(\.topicName) }

    mutating func hideTopics() { self.members = [] }
}
