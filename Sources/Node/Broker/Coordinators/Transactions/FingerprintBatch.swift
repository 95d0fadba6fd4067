import Messages

/// WriteTxnMarkers with `IsQuery`, which asks another broker for the fingerprints of what the markers would commit.
///
/// It has its own queue, because requests with markers wait for the object store.
enum FingerprintBatch: PeerBatch {
    struct Item: Sendable {
        var order: MarkerOrder
        /// Called with the sum of the fingerprints, or with nil if the broker has no answer yet.
        var completion: @Sendable (Int64?) -> Void
    }

    static let itemsMax = 100

    static func request(for items: [Item]) -> WriteTxnMarkersRequest {
        var request = MarkerBatch.request(writing: items.map(\.order))
        request.isQuery = true
        return request
    }

    static func answer(_ items: [Item], with response: WriteTxnMarkersResponse?) {
        var sums = (response?.markers ?? []).map(\.fingerprintSum).makeIterator()
        for item in items { item.completion(sums.next().flatMap { $0 == -1 ? nil : $0 }) }
    }
}
