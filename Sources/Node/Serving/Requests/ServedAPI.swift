package import Messages

/// An API of a listener: its supported versions and its handler.
///
/// The same table is used for routing requests and for ApiVersions, so ApiVersions contains only supported APIs.
package final class ServedAPI: Sendable {
    package typealias Handler = @Sendable (Request) throws -> Void

    package let key: APIKey
    /// The supported versions.
    package let versions: ClosedRange<Int16>
    package let handle: Handler
    /// Where large requests are handled; nil where the API has none, or its handler belongs to the connection's loop.
    let largeRequests: LargeRequests?
    /// Whether ApiVersions lists the API now. Its requests are handled in either case.
    let isAdvertised: @Sendable () -> Bool

    /// - Parameter handle: handles the request, immediately or later. If it throws, the request is invalid and the
    ///   connection is closed. With `largeRequests`, it may be called on any thread.
    package init(
        _ key: APIKey, _ versions: ClosedRange<Int16>, largeRequests: LargeRequests? = nil,
        isAdvertised: @escaping @Sendable () -> Bool = { true }, _ handle: @escaping Handler
    ) {
        self.key = key
        self.versions = versions
        self.largeRequests = largeRequests
        self.isAdvertised = isAdvertised
        self.handle = handle
    }

    /// The same API for a node that has threads for large requests.
    package func handling(_ largeRequests: LargeRequests) -> ServedAPI {
        ServedAPI(self.key, self.versions, largeRequests: largeRequests, isAdvertised: self.isAdvertised, self.handle)
    }
}

/// The APIs of a listener by API key.
package struct ServedAPITable: Sendable {
    /// In ascending order of API key.
    package let apis: [ServedAPI]
    /// The position in `apis` by API key; -1 if the API is not supported.
    private let positions: [Int8]
    /// The private API, which is not among `apis`.
    let nodeCall: ServedAPI?

    package init(_ apis: [ServedAPI]) {
        self.nodeCall = apis.first { $0.key == .nodeCall }
        let sorted = apis.filter { $0.key != .nodeCall }.sorted { $0.key.rawValue < $1.key.rawValue }
        var positions = [Int8](repeating: -1, count: 128)
        for (index, api) in sorted.enumerated() {
            precondition(positions[Int(api.key.rawValue)] == -1, "\(api.key) is in the table twice")
            positions[Int(api.key.rawValue)] = Int8(index)
        }
        self.apis = sorted
        self.positions = positions
    }

    package subscript(key: Int16) -> ServedAPI? {
        guard key >= 0, Int(key) < self.positions.count, self.positions[Int(key)] >= 0 else {
            return key == APIKey.nodeCall.rawValue ? self.nodeCall : nil
        }
        return self.apis[Int(self.positions[Int(key)])]
    }
}
