package import Core

/// The log directories in which replicas should be created that this broker does not have yet.
///
/// A tool asks for the directory before a reassignment brings the replica. The partition may never arrive, so the oldest
/// requests are forgotten.
package struct PreferredDirectories: Sendable {
    /// At least this many of the latest requests are kept, and at most twice as many: more than one reassignment has.
    package static let keptCount = 20_000

    private var recent: [TopicPartition: Int] = [:]
    private var older: [TopicPartition: Int] = [:]

    package init() {}

    package var count: Int { self.recent.count + self.older.count }

    /// - Parameter directory: the index of the log directory.
    package mutating func add(_ name: TopicPartition, directory: Int) {
        guard name.topic.utf8.count <= TopicPartition.topicLengthMax else { return }
        self.older[name] = nil
        self.recent[name] = directory
        if self.recent.count >= Self.keptCount { (self.older, self.recent) = (self.recent, [:]) }
    }

    /// Removes a request and returns the index of its log directory.
    package mutating func take(_ name: TopicPartition) -> Int? {
        self.recent.removeValue(forKey: name) ?? self.older.removeValue(forKey: name)
    }
}
