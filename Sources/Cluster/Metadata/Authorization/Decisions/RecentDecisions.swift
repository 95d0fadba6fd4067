import Core

/// Caches the allowed operations of a client for recently used resources, until an ACL changes.
package struct RecentDecisions: Sendable {
    /// The maximum number of cached resources per connection. Above it the cache is cleared.
    private static let countMax = 512
    /// The maximum length of cached names, which is that of topic names.
    private static let nameBytesMax = TopicPartition.topicLengthMax

    private struct Resource: Hashable {
        let type: ResourceType
        let name: ExactText
    }

    private var stamp: AccessControlList.Stamp?
    private var operations: [Resource: OperationSet] = [:]

    package init() {}

    /// The cached operations, if they are valid for `stamp`.
    package func operations(on type: ResourceType, _ name: String, under stamp: AccessControlList.Stamp)
        -> OperationSet?
    {
        guard self.stamp === stamp else { return nil }
        return self.operations[Resource(type: type, name: ExactText(name))]
    }

    /// Caches the operations for `stamp`.
    package mutating func remember(
        _ allowed: OperationSet, on type: ResourceType, _ name: String, under stamp: AccessControlList.Stamp
    ) {
        if self.stamp !== stamp || self.operations.count >= Self.countMax {
            self.operations.removeAll()
            self.stamp = stamp
        }
        guard name.utf8.count <= Self.nameBytesMax else { return }
        self.operations[Resource(type: type, name: ExactText(name))] = allowed
    }
}
