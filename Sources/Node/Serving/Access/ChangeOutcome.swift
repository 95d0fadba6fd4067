import Core
import Messages
import Metadata

/// Resources of an administrative change that have the same outcome, and share a line of the audit log.
struct ChangeOutcome {
    var subjects: [String]
    var errors: Set<ErrorCode>

    /// The outcomes of a request for `subjects`, successes first.
    static func all(of subjects: [String], in response: some KafkaResponse) -> [ChangeOutcome] {
        if let results = (response as? any ItemizedResponse)?.outcomes, !results.isEmpty {
            return Dictionary(grouping: Self.withMembers(results, among: subjects), by: \.errors).values
                .map { ChangeOutcome(subjects: $0.flatMap(\.subjects), errors: $0[0].errors) }
                .sorted { ($0.hasSuccess ? 0 : 1, $0.text) < ($1.hasSuccess ? 0 : 1, $1.text) }
        }
        var errors: [ErrorCode] = []
        response.reportErrors { errors.append($0) }
        if response is any SummarizedResponse, errors.count > 1, errors.first == .noError { errors.removeFirst() }
        return [ChangeOutcome(subjects: subjects, errors: Set(errors))]
    }

    /// A response names only the role, so its members come from the subjects of the request.
    private static func withMembers(_ results: [ChangeOutcome], among subjects: [String]) -> [ChangeOutcome] {
        var members: [ExactText: [String]] = [:]
        for subject in subjects where subject.hasPrefix("role:") {
            members[ExactText(String(subject.prefix { $0 != " " })), default: []].append(subject)
        }
        return results.map { result -> ChangeOutcome in
            guard let role = result.subjects.first, let named = members.removeValue(forKey: ExactText(role)) else {
                return result
            }
            return ChangeOutcome(subjects: named, errors: result.errors)
        }
    }

    var hasSuccess: Bool { self.errors.contains(.noError) }

    /// `succeeded` and the names of the errors.
    var text: String {
        let failures = self.errors.filter { $0 != .noError }.map { "\($0)" }.sorted()
        return self.errors.isEmpty
            ? "unchanged" : ((self.hasSuccess ? ["succeeded"] : []) + failures).joined(separator: ",")
    }
}

/// A response whose first error code belongs to the whole request. That it is none does not mean that anything changed.
private protocol SummarizedResponse {}

extension OffsetDeleteResponse: SummarizedResponse {}
extension AlterShareGroupOffsetsResponse: SummarizedResponse {}
extension DeleteShareGroupOffsetsResponse: SummarizedResponse {}
extension ElectLeadersResponse: SummarizedResponse {}
extension AlterPartitionReassignmentsResponse: SummarizedResponse {}
extension UpdateFeaturesResponse: SummarizedResponse {}

/// A response with a result for each resource. Users with rights for one of them can name any number of others.
private protocol ItemizedResponse {
    var outcomes: [ChangeOutcome] { get }
}

extension ChangeOutcome {
    fileprivate init(_ subject: String, _ error: ErrorCode) { self.init(subjects: [subject], errors: [error]) }
}

extension CreateTopicsResponse: ItemizedResponse {
    var outcomes: [ChangeOutcome] { self.topics.map { .init("topic:\($0.name)", $0.errorCode) } }
}

extension DeleteTopicsResponse: ItemizedResponse {
    var outcomes: [ChangeOutcome] { self.responses.map { .init("topic:\($0.name ?? "\($0.topicId)")", $0.errorCode) } }
}

extension CreatePartitionsResponse: ItemizedResponse {
    var outcomes: [ChangeOutcome] { self.results.map { .init("topic:\($0.name)", $0.errorCode) } }
}

extension AlterConfigsResponse: ItemizedResponse {
    var outcomes: [ChangeOutcome] {
        self.responses.map { .init(ConfigResource.text($0.resourceType, $0.resourceName), $0.errorCode) }
    }
}

extension IncrementalAlterConfigsResponse: ItemizedResponse {
    var outcomes: [ChangeOutcome] {
        self.responses.map { .init(ConfigResource.text($0.resourceType, $0.resourceName), $0.errorCode) }
    }
}

extension DeleteGroupsResponse: ItemizedResponse {
    var outcomes: [ChangeOutcome] { self.results.map { .init("group:\($0.groupId)", $0.errorCode) } }
}

extension DeleteRecordsResponse: ItemizedResponse {
    var outcomes: [ChangeOutcome] {
        self.topics.map { .init(subjects: ["topic:\($0.name)"], errors: Set($0.partitions.map(\.errorCode))) }
    }
}
