package import Client
import Core
import Messages

extension Admin {
    /// Asks for a topic as a producer does, so that brokers with `auto.create.topics.enable` create it.
    ///
    /// - Returns: the number of its partitions; nil if it does not exist and is not created.
    package func partitionCount(creating topic: String) async throws(ClientError) -> Int? {
        var message = MetadataRequest(describing: [topic])
        message.allowAutoTopicCreation = true
        let request = message
        // A broker gives the same answer while it creates the topic and if it never will.
        let deadline = self.cluster.now + min(.seconds(3), self.timeout)
        repeat {
            let found = try await self.cluster.request(request, timeout: self.timeout).topics.first
            switch found?.errorCode ?? .unknownTopicOrPartition {
            case .noError: return found?.partitions.count
            case .unknownTopicOrPartition, .leaderNotAvailable: await self.pause()
            case let code: throw .refused(code, nil, "looking up topic '\(topic)'")
            }
        } while self.cluster.now < deadline
        return nil
    }
}
