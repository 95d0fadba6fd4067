package import API
package import Broker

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

    /// The routes of a management listener.
    package func all(with instances: ConsumerInstances, threads: SearchThreads) -> [Route] {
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
