package import Core
import Wire

/// The file `.kafka_cleanshutdown`. It exists only if no log needs recovery.
///
/// Format: `{"version":0,"brokerEpoch":N}`; empty before Kafka 3.7. Source: KIP-966.
package struct CleanShutdownMark: Hashable, Sendable {
    /// The epoch of the broker that shut down; `unknown` if the file does not have it.
    package var brokerEpoch: BrokerEpoch

    static let name = ".kafka_cleanshutdown"
    static let bytesMax = 4096

    package init(brokerEpoch: BrokerEpoch) {
        self.brokerEpoch = brokerEpoch
    }

    func encode() -> [UInt8] {
        Array("{\"version\":0,\"brokerEpoch\":\(self.brokerEpoch)}".utf8)
    }

    init(_ bytes: ByteSlice) {
        // The shutdown was clean even if the epoch cannot be read.
        self.brokerEpoch = (JSONValue(bytes.array)?["brokerEpoch"]?.integer).map { BrokerEpoch($0) } ?? .unknown
    }
}
