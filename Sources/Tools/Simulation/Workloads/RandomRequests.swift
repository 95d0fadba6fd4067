import Client
import Core
import System

/// Sends admin requests at random intervals, with a limit for the requests in flight.
final class RandomRequests: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    /// Draws the intervals and the requests.
    var random: SeededRandom
    private let context: WorkloadContext
    let client: SimulatedClient
    private let pause: Interval
    private var cluster: ClusterClient?
    private var next: ((AdminClient) -> Void)?
    /// The steps that are on their way to the client's loop.
    private var steps: [(AdminClient) -> Void] = []
    private var isWinding = false
    private var underWay = 0

    private static let underWayMax = 3

    init(_ context: WorkloadContext, of client: String, purpose: String, pause: Interval) {
        self.context = context
        self.pause = pause
        self.random = context.random(purpose)
        self.client = context.makeClient(client)
    }

    /// Starts. `next` is called at random times and may send one request.
    func begin(_ next: @escaping (AdminClient) -> Void) {
        self.next = next
        self.client.run {
            self.cluster = self.client.makeCluster()
            self.schedule()
        }
    }

    func windDown() { self.isWinding = true }

    /// Calls `step` on the client's loop after a pause, also while winding down. It continues a procedure.
    func later(after pause: Interval, _ step: @escaping (AdminClient) -> Void) {
        self.steps.append(step)
        self.client.run {
            let step = self.steps.removeFirst()
            _ = self.client.loop.schedule(after: pause) {
                if let cluster = self.cluster { step(AdminClient(cluster: cluster)) }
            }
        }
    }

    var isQuiet: Bool { self.underWay == 0 }

    /// Counts a request as in flight until the returned completion is called, and adds its result to the trace.
    func start(_ what: String) -> AdminClient.Completion {
        self.underWay += 1
        return { code in
            self.underWay -= 1
            self.context.world.note(.client, host: self.client.host.number, "\(what): \(code)")
        }
    }

    private func schedule() {
        let time = Interval(nanoseconds: Int64.random(in: 1...(2 * self.pause.nanoseconds), using: &self.random))
        _ = self.client.loop.schedule(after: time) { [weak self] in
            guard let self, !self.isWinding else { return }
            if let cluster = self.cluster, self.underWay < Self.underWayMax {
                self.next?(AdminClient(cluster: cluster))
            }
            self.schedule()
        }
    }
}
