import Core
import Replicas
import Serving
import Wire

extension FormerOwnerInquiry {
    /// It has no payload. The reply is a `FormerOwners.Report`.
    private static let kind = NodeCallKind(48, "former-owners")
    private static let timeout = Interval.seconds(3)

    /// An inquiry that asks and answers the other brokers through `calls`.
    static func connected(to calls: NodeCalls, tier: RemoteTier) -> FormerOwnerInquiry {
        let inquiry = FormerOwnerInquiry(tier: tier) { broker, completion in
            calls.call(Self.kind, .empty, to: broker, timeout: Self.timeout) { result in
                switch result {
                case .success(let payload): completion(.report(payload))
                case .failure(.unsupported): completion(.unsupported)
                case .failure: completion(.none)
                }
            }
        }
        calls.serve(Self.kind) { [weak inquiry] _, reply in
            guard let inquiry else { return reply(.failure(.stopping)) }
            inquiry.report { reply($0.map { .success($0) } ?? .failure(.refused(.brokerNotAvailable))) }
        }
        return inquiry
    }
}
