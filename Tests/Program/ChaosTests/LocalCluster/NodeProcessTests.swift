import Chaos
import Foundation
import Glibc
import Synchronization
import Testing

@Suite("Processes of a local cluster")
struct NodeProcessTests {
    @Test("a started process is running until it is killed")
    func killed() throws {
        let process = try NodeProcess.start(program: "/bin/sleep", arguments: ["60"], logFile: "/dev/null")
        #expect(process.isRunning)
        // The memory statistics of the system have a delay.
        #expect(pollUntil(seconds: 5) { (process.usage?.residentBytes ?? 0) > 0 })
        process.send(signal: SIGKILL)
        #expect(process.waitUntilEnded(seconds: 5))
    }

    /// Swift Testing's exit tests never end while the process has another child that is a zombie.
    @Test("a child that was seen to end leaves no zombie")
    func reaped() throws {
        for _ in 0..<50 {
            let process = try NodeProcess.start(program: "/bin/sleep", arguments: ["60"], logFile: "/dev/null")
            process.send(signal: SIGKILL)
            // Without a pause, the child most likely ends in the middle of a check.
            while process.isRunning {}
            #expect(ProcessUsage.read(pid: process.pid)?.startTicks != process.startTicks)
            waitpid(process.pid, nil, WNOHANG)
        }
    }

    @Test("a child is running until its last thread has ended")
    func lastThread() throws {
        let script = """
            import ctypes, threading, time
            threading.Thread(target=time.sleep, args=(600,)).start()
            ctypes.CDLL(None).pthread_exit(0)
            """
        let process = try NodeProcess.start(
            program: "/usr/bin/env", arguments: ["python3", "-c", script], logFile: "/dev/null")
        #expect(pollUntil(seconds: 60) { ProcessUsage.read(pid: process.pid)?.isZombie == true })
        #expect(process.isRunning)
        kill(process.pid, SIGKILL)
        #expect(process.waitUntilEnded(seconds: 60))
        #expect(ProcessUsage.read(pid: process.pid)?.startTicks != process.startTicks)
    }

    @Test("a bound process ends with the thread that started it")
    func bound() throws {
        let started = Mutex<NodeProcess?>(nil)
        let thread = Thread {
            do {
                let process = try NodeProcess.startBound(
                    program: "/bin/sleep", arguments: ["60"], logFile: "/dev/null")
                #expect(process.isRunning)
                started.withLock { $0 = process }
            } catch {
                Issue.record(error)
            }
        }
        thread.start()
        #expect(pollUntil(seconds: 5) { started.withLock { $0 } != nil })
        let process = try #require(started.withLock { $0 })
        #expect(process.waitUntilEnded(seconds: 5))
    }

    @Test("a bound process that cannot be started is reported")
    func missingBound() {
        #expect(throws: LocalClusterError(.spawn, "")) {
            try NodeProcess.startBound(program: "/no/such/program", arguments: [], logFile: "/dev/null")
        }
    }

    @Test("another process with the same pid is not mistaken for the node")
    func reusedPid() {
        let stranger = NodeProcess(pid: getpid(), startTicks: 1)
        #expect(!stranger.isRunning)
    }

    @Test("a missing program is reported")
    func missingProgram() {
        #expect(throws: LocalClusterError(.spawn, "")) {
            try NodeProcess.start(program: "/no/such/program", arguments: [], logFile: "/dev/null")
        }
    }

    @Test("every node has its own ports and a zone")
    func layout() {
        let layout = ClusterLayout(nodeCount: 3, firstPort: 19_092, clusterID: "x")
        #expect(layout.bootstrapServers == "127.0.0.1:19092,127.0.0.1:19093,127.0.0.1:19094")
        let properties = layout.properties(of: 2, dataFolder: "/data")
        #expect(properties.contains("broker.rack=zone-2\n"))
        #expect(properties.contains("INTERNAL://127.0.0.1:19294"))
        #expect(!properties.contains("replica"))
    }

    @Test("no two listeners of the largest cluster have the same port")
    func distinctPorts() {
        var layout = ClusterLayout(nodeCount: 99, firstPort: 19_092, clusterID: "x")
        layout.turnOnServices()
        let ports = (0..<99).flatMap(layout.ports(of:))
        #expect((ports.count, Set(ports).count) == (99 * 4 + 3, 99 * 4 + 3))
    }

    @Test("nodes are distributed over the zones")
    func zones() {
        let layout = ClusterLayout(nodeCount: 6, firstPort: 19_092, clusterID: "x", zoneCount: 3)
        #expect(layout.zones == ["zone-0", "zone-1", "zone-2"])
        #expect(layout.properties(of: 4, dataFolder: "/data").contains("broker.rack=zone-1\n"))
    }
}
