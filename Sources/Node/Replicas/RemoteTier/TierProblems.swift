package import Core
import Synchronization
import System

/// What keeps this broker from using the object store as it should. Each problem is logged once. Thread-safe.
package final class TierProblems: Sendable {
    /// What a problem is about. Each subject has at most one.
    package enum Subject: Hashable, Comparable {
        case identity
        case contract
        case olderStore
        /// The store is older, and no broker has a log of some cloud partition.
        case missingLog
        case notices
        case partition(TopicIDPartition)
        case takeover(TopicIDPartition)
        case compaction(TopicIDPartition)
        case retrieval(TopicIDPartition)
        case cache(TopicIDPartition)
        /// Consumers cannot read a segment.
        case segment(TopicIDPartition)
    }

    private let texts = Mutex<[Subject: String]>([:])
    private let log: Logger

    init(log: Logger) {
        self.log = log
    }

    /// Why the broker is not healthy; empty if it is. The problems of the store come first.
    package var all: [String] { self.texts.withLock { $0 }.sorted { $0.key < $1.key }.map(\.value) }

    /// What has a problem, ascending.
    package var subjects: [Subject] { self.texts.withLock { $0.keys.sorted() } }

    /// Sets the problem of a subject, or ends it.
    package func report(_ text: String?, of subject: Subject) {
        let previous = self.texts.withLock { texts in
            defer { texts[subject] = text }
            return texts[subject]
        }
        guard text != previous else { return }
        if let text {
            self.log.error("problem with the object store", ["problem": LogValue(text)])
        } else if let previous {
            self.log.info("a problem with the object store has ended", ["problem": LogValue(previous)])
        }
    }
}
