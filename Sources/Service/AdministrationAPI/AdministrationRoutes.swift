package import ManagementAPI
package import Reporting

/// The list of this target's routes.
package enum AdministrationRoutes {
    /// - Parameter notes: nil without inspection.
    package static func all(reports: ReportKeeper, notes: (any TopicNoteStore)?) -> [Route] {
        let censuses = TopicCensusCache()
        let lists: [[Route]] = [
            OverviewRoutes(reports: reports, censuses: censuses).all, TopicRoutes(reports: reports, notes: notes).all,
            PartitionRoutes(reports: reports).all, ConfigRoutes.all, BrokerRoutes.all, LogDirectoryRoutes.all,
            ReassignmentRoutes.all, BalancerRoutes.all, QuorumRoutes.all, TransactionRoutes.all, UserRoutes.all,
            AccountRoutes.all, ACLRoutes.all, QuotaRoutes.all, V3ClusterRoutes(censuses: censuses).all,
            V3TopicRoutes(censuses: censuses).all, V3PartitionRoutes(censuses: censuses).all,
            V3ConfigRoutes(censuses: censuses).all, V3ACLRoutes.all, V3GroupRoutes.all,
        ]
        return Array(lists.joined())
    }
}
