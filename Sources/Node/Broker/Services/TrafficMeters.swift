/// Where produced and fetched bytes are counted: for the metrics, against the cluster's throughput, and for the ledger.
package final class TrafficMeters: Sendable {
    package let traffic = BrokerTraffic()
    package let throughput = ThroughputGate()
    package let usage: UsageMeter

    package init(loopCount: Int) { self.usage = UsageMeter(loopCount: loopCount) }
}
