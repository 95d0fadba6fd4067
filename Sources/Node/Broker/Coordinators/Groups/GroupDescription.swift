import Coordination
import Core
import Messages
import Metadata
import Networking
import Serving

/// The entry of one group in the response of an API that describes groups of one type, such as ShareGroupDescribe.
protocol GroupDescription: Sendable {
    init()

    var groupId: String { get set }
    var errorCode: ErrorCode { get set }
    var errorMessage: String? { get set }
    var authorizedOperations: Int32 { get set }
    /// The topics that the caller must be allowed to describe.
    var topicNames: [String] { get }

    static func question(_ group: String) -> GroupRequest
    /// Nil if the coordinator's response has another type.
    static func of(_ answer: GroupAnswer) -> Self?

    /// Removes everything that names a topic.
    mutating func hideTopics()
}

extension GroupCalls {
    /// Describes each of the groups once. `completion` is called on any thread.
    ///
    /// - Parameter isEnabled: false if the cluster has this type of groups turned off.
    func describe<Description: GroupDescription & SendableMetatype>(
        _ groups: [String], for request: Request, isEnabled: Bool, includesOperations: Bool,
        completion: @escaping @Sendable ([Description]) -> Void
    ) {
        let groups = groups.withoutRepetitions
        let collected = CollectedParts<Description>(count: groups.count, completion: completion)
        for (place, group) in groups.enumerated() {
            guard isEnabled else {
                collected.add(.refused(group, .unsupportedVersion), at: place)
                continue
            }
            self.ask(request, of: group, Description.question(group)) { reply in
                switch reply {
                case .answer(let answer):
                    guard var description = Description.of(answer) else {
                        preconditionFailure("the response of the coordinator has another type")
                    }
                    description.restrict(to: request, includesOperations: includesOperations)
                    collected.add(description, at: place)
                case .refused(let error): collected.add(.refused(group, error), at: place)
                }
            }
        }
    }
}

extension GroupDescription {
    fileprivate static func refused(_ group: String, _ error: ErrorCode) -> Self {
        var description = Self()
        description.groupId = group
        description.errorCode = error
        return description
    }

    /// A caller that may not describe one of the group's topics receives an error instead of the members.
    fileprivate mutating func restrict(to request: Request, includesOperations: Bool) {
        guard self.errorCode == .noError else { return }
        if let denial = request.denial(topics: Set(self.topicNames).sorted()) {
            self.errorCode = denial
            self.errorMessage = "The group has described topic(s) that the client is not authorized to describe."
            self.hideTopics()
        }
        if includesOperations { self.authorizedOperations = request.authorizedOperations(on: .group, self.groupId) }
    }
}
