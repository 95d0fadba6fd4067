package import Client
import Core
import Metadata

extension Admin {
    /// Drains a zone. Its leaders move afterwards.
    ///
    /// - Returns: the number of leaders in the zone before.
    /// - Throws: `invalidArgument` if the zone has no broker or no other zone can lead, or the errors of requests.
    package func drainZone(_ zone: String) async throws(ClientError) -> Int {
        let before = try await self.zoneLeaders()
        guard before.zone(zone)?.brokers.isEmpty == false else { throw before.unknownZone(zone) }
        let others = before.zones.filter { $0.name != zone && !$0.isDrained && $0.brokers.count > $0.fenced.count }
        guard !others.isEmpty else { throw ClientError(.invalidArgument, "all other zones are drained or down") }
        try await self.alter(.allBrokers, [SettingChange(.append, ZoneConfigKey.drained, zone)])
        return before.zone(zone)?.leaders ?? 0
    }

    /// Lets a zone lead again, and returns whether it was drained.
    ///
    /// - Throws: `invalidArgument` for an unknown zone, or the errors of requests.
    package func restoreZone(_ zone: String) async throws(ClientError) -> Bool {
        guard try await self.drainedZones().contains(zone) else {
            let survey = try await self.zoneLeaders()
            guard survey.zone(zone) != nil else { throw survey.unknownZone(zone) }
            return false
        }
        try await self.alter(.allBrokers, [SettingChange(.subtract, ZoneConfigKey.drained, zone)])
        return true
    }

    /// The leaders of each zone, without partitions at risk.
    ///
    /// - Parameter zone: a zone that was just drained, in case the broker does not know it yet.
    package func zoneLeaders(drained zone: String? = nil) async throws(ClientError) -> ZoneSurvey {
        let drained = try await self.drainedZones() + (zone.map { [$0] } ?? [])
        let cluster = try await self.describeCluster(includesFenced: true)
        let topics = try await self.topics()
        return ZoneSurvey(
            cluster, topics: topics, drained: drained, cloudTopics: try await self.cloudTopics(among: topics))
    }

    fileprivate func drainedZones() async throws(ClientError) -> [String] {
        MetadataImage.zoneList(try await self.settingsOfAllBrokers().first { $0.name == ZoneConfigKey.drained }?.value)
    }
}

extension ZoneSurvey {
    /// Requests all data from the cluster.
    package static func take(_ admin: Admin) async throws(ClientError) -> ZoneSurvey {
        let topics = try await admin.topics()
        let minimums = try await admin.setting("min.insync.replicas", of: topics.map(\.name))
        return ZoneSurvey(
            try await admin.describeCluster(includesFenced: true), topics: topics,
            drained: try await admin.drainedZones(), minInsyncReplicas: minimums.compactMapValues { Int($0) },
            cloudTopics: try await admin.cloudTopics(among: topics))
    }

    fileprivate func unknownZone(_ zone: String) -> ClientError {
        let names = self.zones.filter { !$0.brokers.isEmpty }.compactMap(\.name)
        let known = names.isEmpty ? "no broker has a broker.rack" : "there are \(names.joined(separator: ", "))"
        return ClientError(.invalidArgument, "no broker is in zone '\(zone)'; \(known)")
    }
}
