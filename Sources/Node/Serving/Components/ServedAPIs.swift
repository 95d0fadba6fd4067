/// A component that only serves APIs.
package final class ServedAPIs: NodeComponent {
    private let make: @Sendable (APIPlace) -> [ServedAPI]

    /// - Parameter make: creates the handlers for one listener.
    package init(_ make: @escaping @Sendable (APIPlace) -> [ServedAPI]) { self.make = make }

    package func apis(at place: APIPlace) -> [ServedAPI] { self.make(place) }
}
