package import Metadata

/// What an operator should find in the controller's log after an unclean election.
package enum LossNotice: Sendable {
    case automaticElection(LossReport)
    /// The metadata has no room for the report.
    case droppedReport(LossReport)
}

extension LossReport {
    /// Whether the controller has chosen among replicas without a request. The report of an only replica is about a lost log.
    var isOfAutomaticElection: Bool { self.trigger != .request && self.replicas.count > 1 }
}
