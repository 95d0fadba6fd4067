import Chaos
import Foundation
import Testing

@Suite("A local cluster")
struct LocalClusterTests {
    /// `grow` refuses ports that are in use. These are below the ones that the kernel or the client tests hand out.
    private static let port = 10_000

    @Test("whose nodes cannot be formatted can be created again")
    func failedFormat() throws {
        let folder = "\(NSTemporaryDirectory())apus-local-\(UUID().uuidString)"
        defer {
            do { try FileManager.default.removeItem(atPath: folder) } catch { Issue.record("\(error)") }
        }
        let layout = ClusterLayout(nodeCount: 1, firstPort: Self.port, clusterID: "Q2xpZW50VGVzdENsdXN0ZQ")
        #expect(throws: LocalClusterError(.format, "")) {
            try LocalCluster(creating: layout, in: folder, program: "/bin/false")
        }
        #expect(!FileManager.default.fileExists(atPath: "\(folder)/cluster.json"))
    }

    @Test("that was just created gives its extra configs to each new broker")
    func growthWithoutOpening() throws {
        let folder = "\(NSTemporaryDirectory())apus-local-\(UUID().uuidString)"
        defer {
            do { try FileManager.default.removeItem(atPath: folder) } catch { Issue.record("\(error)") }
        }
        let layout = ClusterLayout(nodeCount: 1, firstPort: Self.port, clusterID: "x", extraProperties: ["a=b"])
        var cluster = try LocalCluster(creating: layout, in: folder, program: "/bin/true")
        for node in 1...2 {
            try cluster.grow(to: node + 1, extraProperties: [])
            let text = try String(contentsOfFile: cluster.propertiesFile(of: node), encoding: .utf8)
            #expect(text.split(separator: "\n").count { $0 == "a=b" } == 1, "node \(node)")
        }
    }

    @Test("grows by brokers with the configs of node 0, and keeps its size if they cannot be formatted")
    func growth() throws {
        let folder = "\(NSTemporaryDirectory())apus-local-\(UUID().uuidString)"
        defer {
            do { try FileManager.default.removeItem(atPath: folder) } catch { Issue.record("\(error)") }
        }
        let extra = ["num.partitions=7", "apus.http.listener = 127.0.0.1:\\\n  9404"]
        let layout = ClusterLayout(nodeCount: 1, firstPort: Self.port, clusterID: "x", extraProperties: extra)
        _ = try LocalCluster(creating: layout, in: folder, program: "/bin/true")
        var cluster = try LocalCluster(opening: folder, program: "/bin/false")
        #expect(throws: LocalClusterError(.format, "")) { try cluster.grow(to: 2, extraProperties: []) }
        cluster = try LocalCluster(opening: folder, program: "/bin/true")
        #expect(cluster.layout.nodeCount == 1)

        try cluster.grow(to: 2, extraProperties: ["num.io.threads=2"])

        let grown = try LocalCluster(opening: folder, program: "/bin/true").layout
        #expect((grown.nodeCount, grown.controllerCount, grown.zoneCount) == (2, 1, 1))
        let text = try String(contentsOfFile: cluster.propertiesFile(of: 1), encoding: .utf8)
        #expect(text.hasPrefix("process.roles=broker\nnode.id=1\nbroker.rack=zone-0\n"))
        #expect(text.contains("\ncontroller.quorum.voters=0@127.0.0.1:10100\n") && !text.contains("CONTROLLER://"))
        #expect(text.hasSuffix("/data\nnum.partitions=7\nnum.io.threads=2\n"))
    }
}
