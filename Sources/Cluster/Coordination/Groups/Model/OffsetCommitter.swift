import Core

/// The member that commits offsets, as specified in the request.
struct OffsetCommitter: Equatable, Sendable {
    var memberID: String
    var instanceID: String?
    /// The generation or the member epoch; negative for a consumer with manual assignment.
    var generation: Int32
    /// True for TxnOffsetCommit.
    var isTransactional: Bool
    var apiVersion: Int16
}
