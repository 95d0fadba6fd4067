/// Why a quorum is not recovered, with the remedy.
package struct RecoveryError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The node, or another command, has locked a directory.
        case running
        /// A directory is missing, not formatted, or formatted for another node.
        case unusableDirectory
        case otherCluster
        case damagedReport
        case duplicateReport
        /// No report has metadata that can be used.
        case noMetadata
        case unusableVoter
        /// The node has `controller.quorum.voters`.
        case staticVoters
        /// The node has changed since its report.
        case outdatedReport
        /// The metadata log of the node is already that of another recovery.
        case otherPlan
        /// Another quorum of the cluster has a leader, or can elect one.
        case liveQuorum
        case storage
    }

    package let code: Code
    package let description: String

    init(_ code: Code, _ description: String) {
        self.code = code
        self.description = description
    }

    package static func == (lhs: RecoveryError, rhs: RecoveryError) -> Bool { lhs.code == rhs.code }
}
