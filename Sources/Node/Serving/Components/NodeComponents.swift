import Synchronization
package import System

/// The components of a node. Those that produce events pass them to all, without knowing who they are.
package final class NodeComponents: Sendable {
    private let control: EventLoop
    private let list = Mutex<[any NodeComponent]>([])

    package init(control: EventLoop) { self.control = control }

    /// The components in the order in which they were added; none after `abandon`. Thread-safe.
    package var all: [any NodeComponent] { self.list.withLock { $0 } }

    /// Adds a component before the start.
    @discardableResult
    package func add<Component: NodeComponent>(_ component: Component) -> Component {
        self.list.withLock { $0.append(component) }
        return component
    }

    /// The APIs of all components that were added so far.
    package func apis(at place: APIPlace) -> [ServedAPI] { self.all.flatMap { $0.apis(at: place) } }

    /// Prepares one component after the other, then calls `completion`. Both happen on the control loop.
    package func prepareShutdown(completion: @escaping @Sendable () -> Void) { self.prepare(self.all[...], completion) }

    private func prepare(_ rest: ArraySlice<any NodeComponent>, _ completion: @escaping @Sendable () -> Void) {
        guard let last = rest.last else { return completion() }
        last.prepareShutdown { self.prepare(rest.dropLast(), completion) }
    }

    /// Stops one component after the other, the last one first, then calls `completion` on the control loop.
    /// Thread-safe.
    package func stop(completion: @escaping @Sendable () -> Void) { self.stop(self.all[...], completion) }

    private func stop(_ running: ArraySlice<any NodeComponent>, _ completion: @escaping @Sendable () -> Void) {
        self.control.execute {
            guard let last = running.last else { return completion() }
            last.stop { self.stop(running.dropLast(), completion) }
        }
    }

    /// The loops were stopped, or the node could not be built. Releases the components, which refer to this object.
    package func abandon() {
        for component in self.all.reversed() { component.abandon() }
        self.list.withLock { $0 = [] }
    }
}
