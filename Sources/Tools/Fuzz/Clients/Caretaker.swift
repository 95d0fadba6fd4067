import Messages

/// Deletes the topics that generated requests have made, so that a node has as much to keep after ten million of them as
/// after ten thousand.
///
/// What else they make, groups and producers, expires by the settings of the nodes.
final class Caretaker {
    private let connection: HonestConnection

    /// So many partitions of topics that are not the honest clients' are left alone.
    private static let partitionsMax = 200

    init(port: Int) {
        self.connection = HonestConnection(port: port)
    }

    /// Deletes all topics but those of honest clients, where they have become many or large.
    func work() throws {
        var question = MetadataRequest()
        question.topics = nil
        let topics = try self.connection.ask(question, version: 9).topics.filter {
            $0.name?.hasPrefix(HonestClient.topicPrefix) == false
        }
        guard topics.reduce(0, { $0 + $1.partitions.count }) > Self.partitionsMax else { return }
        var request = DeleteTopicsRequest()
        request.topicNames = topics.compactMap(\.name)
        request.timeoutMs = 5000
        // Requests of the hostile clients may have deleted some meanwhile: the codes say nothing.
        _ = try self.connection.ask(request, version: 4)
    }
}
