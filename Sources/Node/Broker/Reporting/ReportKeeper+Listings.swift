import Core
package import Metadata
import Serving
import Synchronization

/// For whom a list is made.
package struct Viewer: Sendable {
    /// Equal subjects have the same rights, and share their lists.
    fileprivate let key: Authorizer.Subject
    fileprivate let mayDescribe: @Sendable (ResourceType, String) -> Bool

    package init(_ subject: Authorizer.Subject, mayDescribe: @escaping @Sendable (ResourceType, String) -> Bool) {
        self.key = subject
        self.mayDescribe = mayDescribe
    }
}

// Whole lists are cached, so that a page of one costs the same in any cluster.
extension ReportKeeper {
    /// The topics that the viewer may describe, from the current metadata.
    package func topics(
        _ query: TopicQuery, for viewer: Viewer
    ) async -> (topics: [TopicImage], figures: ClusterFigures) {
        let figures = await self.figures()
        let image = self.metadata.current.image
        let key = ListingCache.Key(viewer: viewer.key, query: .topics(query))
        let report = query.usesFigures ? figures.report : nil
        if case .topics(let topics) = self.listings.listing(key, report) { return (topics, figures) }
        let topics = query.list(image, figures.report) { viewer.mayDescribe(.topic, $0) }
        self.listings.add(.topics(topics), key, report, image)
        return (topics, figures)
    }

    /// The groups that the viewer may describe, from the last report.
    package func groups(
        _ query: GroupQuery, for viewer: Viewer
    ) async -> (groups: [GroupSummary], figures: ClusterFigures) {
        let figures = await self.figures()
        let image = self.metadata.current.image
        let key = ListingCache.Key(viewer: viewer.key, query: .groups(query))
        if case .groups(let groups) = self.listings.listing(key, figures.report) { return (groups, figures) }
        let groups = query.list(
            figures.report, mayDescribeGroup: { viewer.mayDescribe(.group, $0) },
            mayDescribeTopic: { viewer.mayDescribe(.topic, $0) })
        self.listings.add(.groups(groups), key, figures.report, image)
        return (groups, figures)
    }
}

/// The lists that were made last. A list is valid until topics or ACLs change, or until the report that it used is
/// replaced.
final class ListingCache: Sendable {
    fileprivate struct Key: Hashable {
        enum Query: Hashable {
            case topics(TopicQuery)
            case groups(GroupQuery)
        }

        var viewer: Authorizer.Subject
        var query: Query
    }

    fileprivate enum Listing {
        case topics([TopicImage])
        case groups([GroupSummary])
    }

    private struct State {
        /// The oldest first.
        var entries: [(key: Key, report: ClusterReport?, listing: Listing)] = []
        /// The last offset of the metadata that changed topics or ACLs.
        var changedAt: Offset = -1
    }

    private let state = Mutex(State())

    /// A list of 10,000 topics takes 400 KB.
    private static let entriesMax = 32

    /// Called before requests see the metadata.
    func metadataChanged(_ publication: MetadataPublication) {
        let delta = publication.delta
        guard
            delta.hasChangedAccessControl || !delta.createdTopics.isEmpty || !delta.deletedTopics.isEmpty
                || !delta.changedPartitions.isEmpty
        else { return }
        self.state.withLock { $0 = State(changedAt: publication.image.lastOffset) }
    }

    func removeAll() { self.state.withLock { $0.entries = [] } }

    fileprivate func listing(_ key: Key, _ report: ClusterReport?) -> Listing? {
        self.state.withLock { $0.entries.first { $0.key == key && $0.report === report }?.listing }
    }

    fileprivate func add(_ listing: Listing, _ key: Key, _ report: ClusterReport?, _ image: MetadataImage) {
        self.state.withLock { state in
            guard image.lastOffset >= state.changedAt else { return }
            state.entries.removeAll { $0.key == key || (report != nil && $0.report != nil && $0.report !== report) }
            state.entries = state.entries.suffix(Self.entriesMax - 1) + [(key, report, listing)]
        }
    }
}
