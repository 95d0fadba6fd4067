import Core
import Replicas
import Serving
import Wire

extension ContractTrials {
    /// The payload is a `TrialStep`, and the reply its `Finding`.
    private static let kind = NodeCallKind(49, "store-trials")

    /// Asks and answers the other brokers through `calls`.
    func connect(to calls: NodeCalls, tier: RemoteTier) {
        self.call = { [weak tier] broker, payload, timeout, completion in
            // The tier learns of a broker before the metadata is published.
            calls.call(Self.kind, payload, to: broker, in: tier?.image, timeout: timeout) { result in
                if case .success(let answer) = result { completion(answer) } else { completion(nil) }
            }
        }
        calls.serve(Self.kind) { [weak self] payload, reply in
            guard let self else { return reply(.failure(.stopping)) }
            self.answer(payload) { reply($0.map { .success($0) } ?? .failure(.refused(.brokerNotAvailable))) }
        }
    }
}
