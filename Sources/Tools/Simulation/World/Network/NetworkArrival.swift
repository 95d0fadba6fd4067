/// An object that receives network events.
class NetworkArrival: @unchecked Sendable {
    // Unchecked: only the thread that runs the world uses it.

    /// The slot of the object in the network's table.
    final var slot: UInt32 = 0
    final var generation: UInt32 = 0

    /// Handles an event. Returns an entry for the trace, or nil if nothing has changed.
    func arrive() -> (host: Int32, amount: Int64)? {
        preconditionFailure("abstract")
    }
}
