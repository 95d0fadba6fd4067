import Core

/// Which topics a list has, and in which order.
package struct TopicQuery: Hashable, Sendable {
    package enum Order: String, CaseIterable, Sendable {
        case name, partitions, bytes, records
        case bytesIn = "bytes_in"
        case bytesOut = "bytes_out"
    }

    package enum Health: String, CaseIterable, Sendable {
        case underReplicated = "under_replicated"
        case offline
    }

    /// A part of the name, in any case.
    package var search = ""
    package var order = Order.name
    package var isDescending = false
    package var includesInternal = true
    /// Only topics that have such a partition.
    package var health: Health?

    package init() {}

    /// Whether the list changes with each report.
    package var usesFigures: Bool { self.order != .name && self.order != .partitions }

    /// Topics without the figure come last. Equal ones are in the order of their names.
    package func list(_ image: MetadataImage, _ report: ClusterReport, mayDescribe: (String) -> Bool) -> [TopicImage] {
        let search = NameSearch(self.search)
        var topics: [TopicImage] = []
        for (_, topic) in image.topics where search.matches(topic.name) && self.admits(topic) {
            if mayDescribe(topic.name) { topics.append(topic) }
        }
        topics.sort { $0.name < $1.name }
        func sorted(by key: (TopicImage) -> Double?) -> [TopicImage] { topics.sorted(self.isDescending, by: key) }
        switch self.order {
        case .name: return self.isDescending ? topics.reversed() : topics
        case .partitions: return sorted { Double($0.partitions.count) }
        case .bytes: return sorted { report.topic($0.id).map { Double($0.bytes) } }
        case .records: return sorted { report.topic($0.id).map { Double($0.records) } }
        case .bytesIn: return sorted { report.topic($0.id)?.rates?.bytesIn }
        case .bytesOut: return sorted { report.topic($0.id)?.rates?.bytesOut }
        }
    }

    private func admits(_ topic: TopicImage) -> Bool {
        guard self.includesInternal || !InternalTopic.isInternal(topic.name) else { return false }
        switch self.health {
        case nil: return true
        case .underReplicated: return topic.partitions.contains(where: \.isUnderReplicated)
        case .offline: return topic.partitions.contains { !$0.hasLeader }
        }
    }
}

/// Which groups a list has, and in which order.
package struct GroupQuery: Hashable, Sendable {
    package enum Order: String, CaseIterable, Sendable {
        case id, state, members
        case lagRecords = "lag_records"
        case lagBytes = "lag_bytes"
        case lagSeconds = "lag_seconds"
    }

    /// A part of the id, in any case.
    package var search = ""
    /// Only groups with offsets in this topic, and only their lag in it.
    package var topic: String?
    package var order = Order.id
    package var isDescending = false

    package init() {}

    /// The groups that the viewer may describe, with their offsets and lag in the topics that it may describe.
    package func list(
        _ report: ClusterReport, mayDescribeGroup: (String) -> Bool, mayDescribeTopic: (String) -> Bool
    ) -> [GroupSummary] {
        let search = NameSearch(self.search)
        var decisions: [String: Bool] = [:]
        func isShown(_ topic: String) -> Bool {
            if let known = decisions[topic] { return known }
            let isShown = (self.topic ?? topic) == topic && mayDescribeTopic(topic)
            decisions[topic] = isShown
            return isShown
        }
        var groups: [GroupSummary] = []
        for var group in report.groups where search.matches(group.id) && mayDescribeGroup(group.id) {
            if !group.positions.allSatisfy({ isShown($0.partition.topic) }) {
                group.positions.removeAll { !isShown($0.partition.topic) }
                group.updateLag()
            }
            if self.topic == nil || !group.positions.isEmpty { groups.append(group) }
        }
        switch self.order {
        case .id: return self.isDescending ? groups.reversed() : groups
        case .state: return groups.sorted(self.isDescending) { $0.state }
        case .members: return groups.sorted(self.isDescending) { $0.members }
        case .lagRecords: return groups.sorted(self.isDescending) { $0.lag.records }
        case .lagBytes: return groups.sorted(self.isDescending) { $0.lag.bytes }
        case .lagSeconds: return groups.sorted(self.isDescending) { $0.lag.milliseconds }
        }
    }
}

/// Finds a text in names. ASCII letters match in any case.
package struct NameSearch: Sendable {
    private let wanted: [UInt8]

    package init(_ text: String) { self.wanted = text.utf8.map(Self.folded) }

    package func matches(_ name: String) -> Bool {
        guard let first = self.wanted.first else { return true }
        var name = name
        return name.withUTF8 { bytes in
            (0..<max(0, bytes.count - self.wanted.count + 1)).contains { start in
                Self.folded(bytes[start]) == first
                    && self.wanted.indices.allSatisfy { Self.folded(bytes[start + $0]) == self.wanted[$0] }
            }
        }
    }

    private static func folded(_ byte: UInt8) -> UInt8 { (0x41...0x5A).contains(byte) ? byte | 0x20 : byte }
}

extension Array {
    /// Elements without a key come last. Equal ones keep their order.
    fileprivate func sorted<Key: Comparable>(_ isDescending: Bool, by key: (Element) -> Key?) -> [Element] {
        let keys = self.map(key)
        let order = self.indices.sorted { first, second in
            guard keys[first] != keys[second] else { return first < second }
            guard let lhs = keys[first], let rhs = keys[second] else { return keys[second] == nil }
            return isDescending ? lhs > rhs : lhs < rhs
        }
        return order.map { self[$0] }
    }
}
