import Administration
import Client
import Core
import Metadata
import Mirroring

extension LinkRound {
    /// Sets the configs that the chosen groups have at the source. It removes none: after a failback, the source may never
    /// have had them, and a queue would lose its dead-letter topic. A dry run only reports.
    ///
    /// - Parameters:
    ///   - listed: the chosen groups that exist at the source.
    ///   - related: those of them that read a mirrored topic there.
    mutating func copyGroupConfigs(of listed: [String], related: Set<String>) async throws(ClientError) {
        var groups = listed
        do throws(ClientError) {
            groups = try await self.clients.source.configurableGroups().filter(Self.matcher(self.link.groups))
        } catch {
            // Without DescribeConfigs on the cluster, or before Kafka 4.1, only groups that exist can be found.
            if error.mayPass { throw error }
        }
        let owners = groups.filter { !InternalTopic.isProbeGroup($0) }.map { SettingOwner.group($0) }
        let outcomes: [AdminOutcome<SettingOwner, [DescribedSetting]>]
        do throws(ClientError) {
            outcomes = try await self.clients.source.settings(of: owners)
        } catch {
            guard error.code == .unsupported else { throw error }
            return
        }
        for outcome in outcomes {
            let group = outcome.subject.resourceName
            do throws(ClientError) {
                var values: [String: String] = [:]
                for setting in try outcome.result.get() where setting.isOwn { values[setting.name] = setting.value }
                try await self.configure(group, with: values, isRelated: related.contains(group))
            } catch {
                self.report.omissions.append(
                    Omission(.group, group, "some of its configs are not copied: \(error)", isFault: error.mayPass))
            }
        }
    }

    /// Whether a group reads topics here, and none of them is a copy.
    private func isOwn(_ group: String) async throws(ClientError) -> Bool {
        let isShareGroup = try await self.clients.ours.isShareGroup(group)
        let offsets: [TopicPartition: Offset] = try await self.clients.ours.offsets(
            of: group, isShareGroup: isShareGroup)
        let image = self.mirrors.image
        return !offsets.isEmpty && offsets.keys.allSatisfy { image.mirrorTopic(named: $0.topic)?.isFollowing != true }
    }

    private mutating func configure(_ group: String, with source: [String: String], isRelated: Bool)
        async throws(ClientError)
    {
        let image = self.mirrors.image
        let isDryRun = self.kind == .dryRun
        let ours = image.configuration(of: ConfigResource(kind: .group, name: group))
        if let name = ours.keys.filter({ source[$0] == nil }).min() {
            self.report.omissions.append(
                Omission(.group, group, "it has the config \(name) here, and the source shows none"))
        }
        let changes = source.filter { ours[$0.key] != $0.value.trimmed }.sorted { $0.key < $1.key }
            .map { SettingChange(.set, $0.key, $0.value) }
        // After a turn of some topics, the source has old configs of the groups that have stayed here.
        if !isDryRun, !changes.isEmpty, !isRelated, try await self.isOwn(group) {
            let reason = "it reads only this cluster's own topics, so it keeps its configs"
            return self.report.omissions.append(Omission(.group, group, reason))
        }
        // A cluster without dead letters refuses their configs, which must not keep the others out.
        let letterKeys = [DeadLetterConfigKey.topic, DeadLetterConfigKey.copiesRecord]
        let plain = changes.filter { !letterKeys.contains($0.name) }
        if !isDryRun, !plain.isEmpty { try await self.clients.ours.alter(.group(group), plain) }
        if let topic = source[DeadLetterConfigKey.topic] ?? ours[DeadLetterConfigKey.topic], !topic.isEmpty {
            // The source's users must not direct records into a topic of this cluster's own.
            let isPlanned = isDryRun && self.newTopics.contains { $0.name == topic }
            guard isPlanned || image.mirrorTopic(named: topic)?.link == self.link.name else {
                let reason = "its dead-letter configs are not copied, because their topic is not mirrored"
                return self.report.omissions.append(Omission(.group, group, reason))
            }
            let key = DeadLetterConfigKey.isEnabled
            let stored: String? = image.configuration(of: .topic(topic))[key]
            if !isDryRun, stored == nil,
                try await self.clients.source.setting(key, of: [topic])[topic]?.lowercased() == "true"
            {
                try await self.clients.ours.alter(.topic(topic), [SettingChange(.set, key, "true")])
            }
            // `ConfigCopy` has listed it, because other topics do not get it.
            if stored?.lowercased() != "false" {
                self.report.omissions.removeAll { $0.kind == .config && $0.name == "\(topic): \(key)=true" }
            }
            if isDryRun, (image.features[FeatureName.share] ?? 0) < 2 {
                let reason =
                    "its dead-letter configs are not copied until you run "
                    + "'apus features upgrade --feature share.version=2' here"
                self.report.omissions.append(Omission(.group, group, reason))
            }
        }
        let letters = changes.filter { letterKeys.contains($0.name) }
        if !isDryRun, !letters.isEmpty { try await self.clients.ours.alter(.group(group), letters) }
    }
}
