import Broker
import Core
import Inspection
import Metadata
import Synchronization
import System

/// Runs commands on the inspector's state machine, which lives on a data loop. Thread-safe.
struct ManagementShard: Sendable {
    private let shards: CoordinatorShards<ManagementMachine>
    private let loop: EventLoop

    private final class Response<Value: Sendable>: Sendable {
        let value = Mutex<Value?>(nil)
    }

    init(_ host: HostedCoordinator, loop: EventLoop) {
        self.shards = host.host { ManagementMachine() }
        self.loop = loop
    }

    /// Completes on the service loop when the records of the command and all earlier ones are committed.
    func run<Value: Sendable>(
        _ command: @escaping @Sendable (inout ManagementMachine, MachineContext) -> ManagementMachine.Outcome<Value>,
        completion: @escaping @Sendable (Result<Value, InspectorError>) -> Void
    ) {
        let response = Response<Value>()
        self.shards.run(0) { machine, call, context in
            let result = command(&machine, context)
            response.value.withLock { $0 = result.response }
            return result.replacing(response: [ManagementMachine.Effect(call)])
        } reply: { reply in
            let result: Result<Value, InspectorError> =
                switch (reply, response.value.withLock { $0 }) {
                case (.answer, let value?): .success(value)
                case (.answer, nil): preconditionFailure("a command that is answered has run")
                case (.refused(.notCoordinator), _), (.refused(.coordinatorLoadInProgress), _):
                    .failure(InspectorError(.unavailable, "the inspector is moving to another broker"))
                case (.refused(let code), _):
                    .failure(
                        InspectorError(
                            .unavailable, "the inspector cannot commit, because too few replicas are in sync (\(code))")
                    )
                }
            self.loop.execute { completion(result) }
        }
    }

    /// Completes at once with a copy of the machine, which includes records that are not committed yet.
    func read(completion: @escaping @Sendable (Result<ManagementMachine, InspectorError>) -> Void) {
        self.run({ machine, _ in .immediate(machine) }, completion: completion)
    }
}
