package import EventLoop
package import ManagementAPI
package import Reporting
package import SchemaAPI

/// The routes for records, groups and connected clients.
package struct RecordsRoutes {
    private let reports: ReportKeeper
    private let schemas: RegistryAccess

    package init(reports: ReportKeeper, schemas: RegistryAccess) {
        self.reports = reports
        self.schemas = schemas
    }

    /// The routes that list and describe groups.
    package var groupReads: [Route] { GroupRoutes(reports: self.reports).reads }

    /// - Parameter virtual: searches in virtual time; nil in a real process.
    package func all(with instances: ConsumerInstances, virtual: BlockingPool?) -> [Route] {
        let threads = SearchThreads(virtual: virtual)
        let pauses = WritePauses()
        return [
            ProduceRoutes(schemas: self.schemas, pauses: pauses).all,
            [ReadRoute.route(threads: threads, schemas: self.schemas)], GroupRoutes(reports: self.reports).all,
            OffsetRoutes(reports: self.reports).all, [ClientsRoute.route(reports: self.reports)],
            ClientMetricsRoutes(reports: self.reports).all, RedriveRoutes(threads: threads).all,
            ProxyMetadataRoutes.all,
            ProxyProduceRoutes(schemas: self.schemas, pauses: pauses).all,
            ConsumerRoutes(instances: instances, threads: threads, schemas: self.schemas).all,
        ].flatMap(\.self)
    }
}
