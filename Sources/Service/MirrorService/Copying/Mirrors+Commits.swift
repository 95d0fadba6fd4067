import Core
import Metadata
import Mirroring
import Networking
import Serving
import Wire

/// The calls by which staged commits are released.
extension Mirrors {
    /// The responses of the brokers that are not fenced and that answer.
    func send(_ request: CommitRequest) async -> [CommitResponse] {
        let responses: [NodeID: CommitResponse] = await self.askBrokers(.mirrorCommits, request.payload)
        return responses.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Waits for a short time until the commits that are staged now are released. Returns the stages if they are not.
    func awaitCommits(of link: MirrorLink) async -> [CommitResponse]? {
        guard self.image.stagesCommits else { return nil }
        let request = CommitRequest(.look, link: link.id)
        let deadline = self.now + .seconds(2)
        let first = await self.send(request)
        var latest = first
        while latest.contains(where: { $0.holds(anyOf: first) }) {
            guard self.now < deadline, await self.pause(for: .milliseconds(50)) else { return latest }
            latest = await self.send(request)
        }
        return nil
    }

    /// Stops further releases, and has every broker append those that any has got. Returns the topics that could not.
    func finishCommits(of link: MirrorLink) async -> Set<TopicID> {
        guard self.image.stagesCommits else { return [] }
        var request = CommitRequest(.failover, link: link.id)
        var refused: Set<TopicID> = []
        await self.wait {
            let responses = await self.send(request)
            let unsent = Set(responses.flatMap(\.releases)).subtracting(request.releases)
            request.releases += unsent.sorted { ($0.id, $0.lastOffset) < ($1.id, $1.lastOffset) }
            refused = Set(responses.flatMap(\.stages).filter { $0.state == .refused }.map(\.id.topicID))
            let brokerCount = self.image.brokers.values.count { !$0.isFenced }
            return unsent.isEmpty && refused.isEmpty && responses.count >= brokerCount
        }
        return refused
    }
}
