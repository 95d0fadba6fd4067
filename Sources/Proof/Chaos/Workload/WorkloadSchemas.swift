import ApusCore
import KafkaClient
import KafkaPrimitives
import Serving

/// Registers ever new schemas for the keys of some topics. Producers use each id as soon as it is acknowledged, so every
/// leader must know it at once.
struct WorkloadSchemas: Sendable {
    let topics: [String]
    let cluster: ClusterClient
    let record: RunRecord

    private static let pause = Interval.milliseconds(200)
    private static let timeout = Interval.seconds(2)

    /// A key with the schema `id`, in Confluent's framing. Its only field is 0.
    static func key(of id: Int32) -> [UInt8] { [0] + withUnsafeBytes(of: id.bigEndian, Array.init) + [0] }

    /// Runs until its task is cancelled.
    func register() async throws(CancellationError) {
        for number in 1... {
            for topic in self.topics {
                let text = #"{"type":"record","name":"Key","fields":[{"name":"f\#(number)","type":"int","default":0}]}"#
                let body = JSONValue.object(["schema": .string(text)]).text
                let answer = await self.call("POST", "/subjects/\(topic)-key/versions", body, at: .anyBroker)
                guard let id = answer?["id"]?.integer.flatMap({ Int32(exactly: $0) }) else { continue }
                self.record.change { contents in
                    contents.schemaIDs[topic] = id
                    contents.unconfirmedSchemas[id] = text
                }
            }
            try await self.cluster.sleep(for: Self.pause)
        }
    }

    /// Reads each acknowledged schema from each broker, until all have shown it.
    func confirm() async throws(CancellationError) {
        for (id, text) in self.record.change({ $0.unconfirmedSchemas }) {
            for broker in self.record.change({ $0.view?.brokers }) ?? [] {
                let target = RequestTarget.broker(NodeID(Int32(broker)))
                while await self.call("GET", "/schemas/ids/\(id)", at: target)?["schema"]?.string != text {
                    try await self.cluster.sleep(for: Self.pause)
                }
            }
            self.record.change { $0.unconfirmedSchemas[id] = nil }
        }
    }

    /// Returns nil if there is no response, or the registry is unavailable.
    private func call(_ method: String, _ path: String, _ body: String = "", at target: RequestTarget) async
        -> JSONValue?
    {
        var request = CommandRequest()
        request.method = method
        request.path = path
        request.body = ByteSlice(Array(body.utf8))
        let response: CommandResponse
        do {
            response = try await self.cluster.request(request, to: target, timeout: Self.timeout)
        } catch {
            return nil
        }
        if (400..<500).contains(response.status) { self.record.fail("\(method) \(path): status \(response.status)") }
        return response.status == 200 ? JSONValue(response.body.array) : nil
    }
}
