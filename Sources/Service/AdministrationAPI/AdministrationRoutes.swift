package import API
package import Broker

/// The list of the routes for administration.
package enum AdministrationRoutes {
    /// - Parameter notes: nil without inspection.
    package static func all(reports: ReportKeeper, notes: (any TopicNoteStore)?) -> [Route] {
        let topicCounts = TopicCountsCache()
        let lists: [[Route]] = [
            OverviewRoutes(reports: reports, topicCounts: topicCounts).all,
            TopicRoutes(reports: reports, notes: notes).all, BinRoutes.all,
            PartitionRoutes(reports: reports).all, ConfigRoutes.all, BrokerRoutes.all, LogDirectoryRoutes.all,
            ReassignmentRoutes.all, BalancerRoutes.all, QuorumRoutes.all, TransactionRoutes.all, UserRoutes.all,
            AccountRoutes.all, ACLRoutes.all, RoleRoutes.all, QuotaRoutes.all,
            V3ClusterRoutes(topicCounts: topicCounts).all,
            V3TopicRoutes(topicCounts: topicCounts).all, V3PartitionRoutes(topicCounts: topicCounts).all,
            V3ConfigRoutes(topicCounts: topicCounts).all, V3ACLRoutes.all, V3GroupRoutes.all,
        ]
        return Array(lists.joined())
    }
}
