import ApusCore
import ClusterMetadata
import KafkaClient
package import MirrorMetadata
package import Mirroring

/// What a new link would copy.
package struct MirrorPreview: Sendable {
    package let link: MirrorLink
    package let topics: [SourceTopic]
    package let groups: [String]
    package let omissions: [Omission]
}

extension Mirrors {
    /// Asks the source what a link would copy, and which rights are missing. The link gets the source's cluster id.
    ///
    /// - Parameter clusterID: that of this cluster.
    package func preview(_ given: MirrorLink, clusterID: String) async throws -> MirrorPreview {
        try await self.withClients(of: given) { clients in
            var link = given
            link.sourceClusterID = try await clients.describeSource([], of: link).clusterID
            guard link.sourceClusterID != clusterID else {
                throw MirrorProblem("\(link.file) leads to this cluster itself", isRefusal: true)
            }
            var round = LinkRound(.dryRun, of: link, self, clients)
            await round.run()
            if let problem = round.report.problem { throw problem }
            return MirrorPreview(
                link: link, topics: round.newTopics, groups: round.foundGroups.sorted(),
                omissions: round.report.omissions)
        }
    }

    /// Checks that the link's file can be used, and leads to its source.
    package func checkSource(of link: MirrorLink) async throws {
        _ = try await self.withClients(of: link) { try await $0.describeSource([], of: link) }
    }

    /// Makes a round now.
    package func synchronize(_ link: MirrorLink) async throws -> RoundReport {
        // A partition that has just got its leader is compared with the source within moments.
        let deadline = self.now + .seconds(2)
        await self.wait {
            let partitions = await self.status(of: link).topics.filter(\.mirror.isFollowing).flatMap(\.partitions)
            return self.now >= deadline || partitions.allSatisfy { $0?.isVerified == true }
        }
        return try await self.withClients(of: link) { clients in
            var round = LinkRound(.whole, of: link, self, clients)
            await round.run()
            if let problem = round.report.problem { throw problem }
            return round.report
        }
    }

    /// Lets the failed topics of a link compare themselves with the source again.
    package func retryFailedTopics(of link: MirrorLink) async throws(MirrorRefusal) {
        let failed = MirrorTopic.all(of: link.name, in: self.image).filter { $0.mirror.state == .failed }
        _ = try await self.move(failed.map { MovedTopic($0.topic.id, .retry) }, of: link)
        await self.wait { failed.allSatisfy { MirrorTopic(of: $0.topic.name, in: self.image) != $0.mirror } }
    }
}
