package import Core
import Synchronization

/// Limits the number of connections, in addition to other limits. Further clients wait in the backlog.
package final class ConnectionLimit: ConnectionAdmission {
    private let countMax: Int
    private let others: (any ConnectionAdmission)?
    private let count = Atomic(0)

    package init(_ countMax: Int, within others: (any ConnectionAdmission)? = nil) {
        self.countMax = countMax
        self.others = others
    }

    package func hasRoom(on listener: String) -> Bool {
        self.count.load(ordering: .relaxed) < self.countMax && self.others?.hasRoom(on: listener) ?? true
    }

    package func arrived(on listener: String, now: Instant) -> Interval {
        self.others?.arrived(on: listener, now: now) ?? .zero
    }

    package func acquire(_ host: String, on listener: String, now: Instant) -> Admission {
        let admission = self.others?.acquire(host, on: listener, now: now) ?? .accepted
        switch admission {
        case .accepted, .acceptedInPlaceOfAnother: self.count.wrappingAdd(1, ordering: .relaxed)
        case .refused, .throttled: break
        }
        return admission
    }

    package func release(_ host: String, on listener: String) {
        self.count.wrappingSubtract(1, ordering: .relaxed)
        self.others?.release(host, on: listener)
    }
}
