import Configuration
import Core
import Metadata
import Wire

/// Reads any message of Protobuf, and the metrics that a client pushes.
enum ClientMetricsReader {
    private static let depthMax = 16
    private static let bytesMax = 1 << 20

    /// Shape: a message. Each value that could be a nested message is read as one.
    static func readProtobuf(_ input: ByteSlice) { Self.walk(input, depth: 0) }

    /// Shape: the compression type, 1 byte, then the metrics of a PushTelemetry request. They are pushed twice, so that
    /// deltas are added up.
    static func readPush(_ input: ByteSlice) {
        guard let (choice, payload) = input.choiceAndRest else { return }
        let client = TelemetryClient(
            instanceID: KafkaUUID(high: 1, low: 1), principal: "User:a", account: Account(of: "a"), address: "10.0.0.1")
        let subscription = ClientSubscription(of: client, among: [Self.everything])
        let metrics = Result { () throws(PushedMetrics.Refusal) in
            try PushedMetrics(
                payload, compression: Int8(choice % 6), bytesMax: Self.bytesMax, subscription: subscription)
        }
        var instances = ClientInstances(instancesMax: 4, seriesMax: 400)
        _ = instances.getSubscription(subscription, of: client, now: Instant(nanoseconds: 0))
        for _ in 0..<2 { _ = instances.finishPush(metrics, of: client, time: 0) }
        let clients = instances.pushingClients
        for pushing in clients { Self.check(pushing.series) }
        let decoded = Result { () throws(DecodeError) in try [PushingClient](payload: clients.payload) }
        precondition(decoded == .success(clients), "a report is read as it was written")
        instances.expire(now: .distantFuture)
        precondition(instances.seriesCount == 0, "expired series give their room back")
    }

    private static var everything: MetricsSubscription {
        do {
            return try MetricsSubscription(["metrics": "*"])
        } catch {
            preconditionFailure(error.message)
        }
    }

    private static func check(_ series: [ClientSeries]) {
        precondition(series.count <= 100, "a client has at most a quarter of all series")
        precondition(Set(series.map(\.key)).count == series.count, "series are distinct")
        for one in series {
            precondition(one.value.isFinite && (one.value >= 0 || !one.isCounter), "Prometheus accepts the value")
            let texts = [one.key.name] + one.key.attributes.flatMap { [$0.name, $0.value] }
            precondition(texts.allSatisfy { !$0.isEmpty && $0.utf8.allSatisfy { $0 >= 0x20 } }, "texts are one line")
            precondition(texts.reduce(0) { $0 + $1.utf8.count } <= PushedMetrics.seriesBytesMax, "texts are limited")
        }
    }

    private static func walk(_ message: ByteSlice, depth: Int) {
        var reader = ProtobufReader(message)
        do throws(ProtobufError) {
            while let field = try reader.next() {
                precondition((1..<1 << 29).contains(field.number), "a field number is in its range")
                switch field.value {
                case .bytes(let inner), .group(let inner):
                    precondition(inner.count < message.count, "a value is smaller than its message")
                    if depth < Self.depthMax { Self.walk(inner, depth: depth + 1) }
                case .varint, .fixed32, .fixed64: break
                }
            }
        } catch {
            precondition(error.position <= message.count, "an error is inside of the message")
        }
    }
}
