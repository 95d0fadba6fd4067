import Synchronization
package import System

/// Record bytes fetched by consumers or by followers, in total and by rack.
///
/// Clients can send arbitrary racks. Only racks that contain a broker have their own counter, which limits the number
/// of counters.
package final class FetchTraffic: Sendable {
    /// The label for clients without a rack or with a rack that contains no broker.
    package static let unnamedZone = "(none)"
    package static let unknownZone = "(other)"

    package let bytes = Counter()
    /// The bytes sent to another rack, if both racks are known.
    package let bytesAcrossZones = Counter()
    private let zones = Mutex<[String: Counter]>([:])

    package init() {}

    /// Adds a counter for a rack.
    ///
    /// - Returns: the counter; nil if the rack already has one.
    package func count(zone: String) -> Counter? {
        self.zones.withLock { zones in
            guard zones[zone] == nil else { return nil }
            let counter = Counter()
            zones[zone] = counter
            return counter
        }
    }

    /// - Parameters:
    ///   - zone: the client's rack; nil if it is unknown.
    ///   - ownZone: the rack of this broker.
    package func add(_ count: Int, zone: String?, ownZone: String?) {
        guard count > 0 else { return }
        self.bytes.increment(by: count)
        guard let ownZone else { return }
        if let zone, zone != ownZone { self.bytesAcrossZones.increment(by: count) }
        let counter = self.zones.withLock { $0[zone ?? Self.unnamedZone] ?? $0[Self.unknownZone] }
        counter?.increment(by: count)
    }
}
