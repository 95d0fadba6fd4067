import Configuration
import Core
import Inspection
import Networking
import Operations
import Serving
import Synchronization
import System
import Testing

@Suite("The samples of a process")
struct NodeSamplerTests {
    /// Keeps a loop busy until it is told to end.
    private final class Spinner: Sendable {
        let isOn = Atomic(true)

        func spin(on loop: EventLoop) {
            if self.isOn.load(ordering: .relaxed) { loop.execute { self.spin(on: loop) } }
        }
    }

    @Test("are those of this one: its memory, descriptors, disk and the time of its loops")
    func measured() async throws {
        let text = """
            process.roles=controller
            node.id=1
            controller.quorum.voters=1@localhost:9094
            controller.listener.names=CONTROLLER
            listeners=CONTROLLER://localhost:9094
            log.dirs=/tmp
            """
        let (loops, pool) = (try EventLoopGroup(count: 1, name: "test"), try BlockingPool(threadCount: 1, name: "test"))
        try loops.start()
        let (loop, network) = (
            loops.loops[0], Network(loops: loops, blocking: pool, accepted: AcceptedConnections(capacity: 7))
        )
        let (metrics, spinner) = (MetricRegistry(), Spinner())
        defer {
            spinner.isOn.store(false, ordering: .relaxed)
            loops.stop()
            network.lookups.stop()
            pool.stop()
        }
        ProcessMetrics.register(in: metrics)
        let sampler = try NodeSampler(
            configuration: try BrokerConfiguration(properties: try PropertyFile.parse(text, file: "f")),
            platform: NodePlatform(
                control: network, storage: loop, largeRequests: loop, data: network, pool: pool,
                fileSystem: PosixFileSystem(), seed: 0, halt: {}),
            metrics: metrics, broker: nil)
        spinner.spin(on: loop)
        var sample = NodeSample()
        // On a busy machine, the loop gets little time, and a measurement may end before its threads.
        while sample.loopShare < 0.1 || sample.memory == nil {
            try Task.checkCancellation()
            sample = await awaitCompletion(ifDropped: sample) { completion in
                loop.execute { sampler.measure(on: loop, completion: completion) }
            }
        }
        let (memory, descriptors) = (try #require(sample.memory), try #require(sample.descriptors))
        #expect(((1 << 20)..<memory.limit).contains(memory.used))
        #expect((3..<descriptors.limit).contains(descriptors.used))
        #expect(sample.connections?.limit == 7)
        #expect(
            sample.directories.map { "\($0.path) \($0.hasReplicas) \($0.volume?.total ?? 0 > 0)" } == [
                "/tmp false true"
            ])
    }
}
