/// The result of a command: the records to append, and the response to send when they are committed.
///
/// If `isAtomic` is true, the records are appended in one batch or one metadata transaction, so that either all or none
/// of them reach the log. Otherwise they may be split into several batches, in order.
package struct CommandResult<Record, Response> {
    /// The records to append, in order. Empty if nothing changes.
    package var records: [Record]
    package var response: Response
    package var isAtomic: Bool
    /// Whether the response can be sent before earlier records are committed, because it does not depend on them. Only
    /// for a result without records.
    package var isImmediate: Bool
    /// Whether a coordinator that may have been replaced must not send the response: it is a final error, or the client
    /// would act on outdated state. The commit of records proves the leadership. Without records, the followers confirm it.
    package var needsLeadership = false

    package init(records: [Record], response: Response, isAtomic: Bool = true, isImmediate: Bool = false) {
        precondition(!isImmediate || records.isEmpty, "a result with records cannot be immediate")
        self.records = records
        self.response = response
        self.isAtomic = isAtomic
        self.isImmediate = isImmediate
    }

    /// Creates a result with the same records and another response.
    package func replacing<Other>(response: Other) -> CommandResult<Record, Other> {
        CommandResult<Record, Other>(
            records: self.records, response: response, isAtomic: self.isAtomic, isImmediate: self.isImmediate
        ).needingLeadership(if: self.needsLeadership)
    }

    /// Returns the result with `needsLeadership` set to the condition.
    package func needingLeadership(if condition: Bool = true) -> CommandResult {
        var result = self
        result.needsLeadership = condition
        return result
    }
}

extension CommandResult: Equatable where Record: Equatable, Response: Equatable {}
extension CommandResult: Sendable where Record: Sendable, Response: Sendable {}

extension CommandResult {
    /// Creates a result without records. Its response is sent after earlier records are committed.
    package static func answer(_ response: Response) -> CommandResult {
        CommandResult(records: [], response: response)
    }

    /// Creates a result without records. Its response is sent immediately.
    package static func immediate(_ response: Response) -> CommandResult {
        CommandResult(records: [], response: response, isImmediate: true)
    }
}

/// The response of an operation that returns nothing.
package struct NoResponse: Equatable, Sendable {
    package init() {}
}
