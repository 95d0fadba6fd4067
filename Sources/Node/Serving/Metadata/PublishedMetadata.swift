package import Core
package import Metadata
import Synchronization
package import System

/// The latest committed metadata of this node, published for request handlers.
///
/// A handler reads `current` once, so that a response is consistent.
package final class PublishedMetadata: Sendable {
    /// An immutable metadata image with its offset in the metadata log.
    package final class Snapshot: Sendable {
        package let image: MetadataImage
        /// The offset after the last record in `image`.
        package let endOffset: Offset
        /// The leader of the metadata quorum known to this node; none during an election.
        package let controller: NodeID

        package init(image: MetadataImage, endOffset: Offset, controller: NodeID) {
            self.image = image
            self.endOffset = endOffset
            self.controller = controller
        }
    }

    private struct Waiter {
        let id: UInt64
        let endOffset: Offset
        let proceed: @Sendable () -> Void
    }

    private struct Waiters {
        var all: [Waiter] = []
        var nextID: UInt64 = 0
    }

    private let snapshot: Mutex<Snapshot>
    /// At most one for each connection.
    private let waiters = Mutex(Waiters())
    private let quorumLevel = Atomic<Int16>(0)
    private let replayed = Mutex<Offset>(0)
    private let listed = Mutex<(topics: PersistentDictionary<TopicID, TopicImage>, sorted: [TopicImage])>(([:], []))

    /// How long a response waits for its change to be published. This node lags that much only if its disk hangs or it is
    /// cut off from the metadata log. The client should then learn before its own timeout that the change is committed.
    private static let patience = Interval.seconds(15)

    package init() {
        self.snapshot = Mutex(Snapshot(image: MetadataImage(), endOffset: 0, controller: .none))
    }

    package var current: Snapshot { self.snapshot.withLock { $0 } }

    /// The topics of `image`, sorted by name. The list is kept until a topic changes, because sorting many topics costs more
    /// than describing them.
    package func sortedTopics(of image: MetadataImage) -> [TopicImage] {
        let known = self.listed.withLock { $0 }
        let sorted = known.topics == image.topics ? known.sorted : image.topics.values.sorted { $0.name < $1.name }
        self.listed.withLock { $0 = (image.topics, sorted) }
        return sorted
    }

    /// The offset after the last committed record that this node has read. `current` reaches it when the replicas have
    /// applied that record.
    package var replayedEndOffset: Offset {
        get { self.replayed.withLock { $0 } }
        set { self.replayed.withLock { $0 = newValue } }
    }

    /// The level of the feature `kraft.version`, which the quorum stores outside of the image.
    package var kraftVersion: Int16 {
        get { self.quorumLevel.load(ordering: .relaxed) }
        set { self.quorumLevel.store(newValue, ordering: .relaxed) }
    }

    package func publish(_ snapshot: Snapshot) {
        self.snapshot.withLock { $0 = snapshot }
        self.release { $0.endOffset <= snapshot.endOffset }
    }

    /// Calls `proceed` once, on any thread, when `current` contains the records below `endOffset` or after `patience`.
    /// Call it on `loop`.
    package func whenPublished(upTo endOffset: Offset, on loop: EventLoop, _ proceed: @escaping @Sendable () -> Void) {
        let id = self.waiters.withLock { waiters -> UInt64? in
            guard self.current.endOffset < endOffset else { return nil }
            waiters.nextID += 1
            waiters.all.append(Waiter(id: waiters.nextID, endOffset: endOffset, proceed: proceed))
            return waiters.nextID
        }
        guard let id else { return proceed() }
        _ = loop.schedule(after: Self.patience) { [weak self] in self?.release { $0.id == id } }
    }

    /// The loops of the node were stopped. Releases the waiting requests.
    package func abandon() { self.waiters.withLock { $0.all = [] } }

    private func release(where isDue: (Waiter) -> Bool) {
        let due = self.waiters.withLock { waiters in
            defer { waiters.all.removeAll(where: isDue) }
            return waiters.all.filter(isDue)
        }
        for waiter in due { waiter.proceed() }
    }
}
