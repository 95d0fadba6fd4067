import Synchronization

/// Whether one read has failed to catch up with the registry's leader, and whether that has mattered. Thread-safe.
final class RegistryLag: Sendable {
    private enum State {
        case current, behind, refused
    }

    private let state: Mutex<State>

    init(isBehind: Bool = false) { self.state = Mutex(isBehind ? .behind : .current) }

    /// Whether a record was left undecoded because of the lag.
    var hasRefused: Bool { self.state.withLock { $0 == .refused } }

    /// Makes no attempt after a failure, because further questions to a silent leader would use up the time of the read.
    func catchUp(_ attempt: @Sendable () async -> Bool) async {
        guard self.state.withLock({ $0 == .current }) else { return }
        if await attempt() { return }
        self.state.withLock { $0 = .behind }
    }

    /// Whether a schema may be used although the topic's subject lacks its id. A refusal is remembered.
    func admitUncertainSchema() -> Bool {
        self.state.withLock { state in
            if state == .behind { state = .refused }
            return state == .current
        }
    }
}
