package import Client
import Metadata

extension Admin {
    /// The names of the cloud topics among `topics`. One that was deleted, or whose configs the user may not describe, counts
    /// as another kind.
    package func cloudTopics(among topics: [TopicMetadata]) async throws(ClientError) -> Set<String> {
        let names = topics.filter { $0.partitions.first?.replicas.count == 1 }.map(\.name)
        guard !names.isEmpty else { return [] }
        let outcomes = try await self.settings(of: names.map { .topic($0) }, names: [CloudConfigKey.storage])
        var found: Set<String> = []
        for (name, outcome) in zip(names, outcomes) {
            guard case .success(let settings) = outcome.result else { continue }
            if CloudConfigKey.isCloud(settings.first { $0.name == CloudConfigKey.storage }?.value) {
                found.insert(name)
            }
        }
        return found
    }
}
