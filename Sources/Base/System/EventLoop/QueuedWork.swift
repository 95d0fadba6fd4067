/// Work in a queue. A generic collection of closures would allocate a wrapper for each of them.
package struct QueuedWork: Sendable {
    package let run: @Sendable () -> Void

    package init(_ run: @escaping @Sendable () -> Void) { self.run = run }
}
