package import ManagementAPI
package import Reporting

/// The routes for records, groups and connected clients.
package struct RecordsRoutes {
    private let reports: ReportKeeper

    package init(reports: ReportKeeper) { self.reports = reports }

    /// The routes that list and describe groups.
    package var groupReads: [Route] { GroupRoutes(reports: self.reports).reads }

    package var all: [Route] {
        ProduceRoutes().all + [ReadRoute.route(threads: SearchThreads())]
            + GroupRoutes(reports: self.reports).all + OffsetRoutes(reports: self.reports).all
            + [ClientsRoute.route(reports: self.reports)] + ClientMetricsRoutes(reports: self.reports).all
    }
}
