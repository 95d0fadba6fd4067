import Core
import FoundationEssentials
import Glibc

extension ClusterProcesses {
    /// Empties the data folder of a stopped controller of a dynamic quorum, and formats it as an observer. Returns its
    /// new directory id.
    func replaceDisk(of node: Int) throws(ChaosError) -> KafkaUUID {
        let clusterID = try self.identity("cluster.id", of: node)
        let servers = self.plan.controllers.map {
            "\(self.addresses.proxiedHost(of: $0.id)):\(LoopbackAddresses.controllerPort)"
        }
        let file = self.propertiesFile(of: node)
        let lines =
            self.lines(of: file).filter { !$0.hasPrefix("controller.quorum.voters=") }
            + ["controller.quorum.bootstrap.servers=\(servers.joined(separator: ","))"]
        do {
            try FileManager.default.removeItem(atPath: self.dataFolder(of: node))
            try (lines.joined(separator: "\n") + "\n").write(toFile: file, atomically: true, encoding: .utf8)
        } catch {
            throw ChaosError(.file, "cannot replace the disk of node \(node): \(FileFailure.reason(error))")
        }
        let arguments = ["storage", "format", "-t", clusterID, "-c", file, "--no-initial-controllers"]
        let status = try self.run(node, arguments, log: "format.log", isServer: false).waitForExit()
        guard status == 0, let id = KafkaUUID(try self.identity("directory.id", of: node)) else {
            throw ChaosError(.cluster, "formatting the new disk of node \(node) failed; see its format.log")
        }
        return id
    }

    /// The flushes of a node, as the library for disk faults lists them.
    func flushesFile(of node: Int) -> String { "\(self.folder)/\(node)/flushes" }

    /// Cuts each segment of a stopped node to its size at its last flush. Returns the number of bytes that it has lost.
    func dropUnflushed(of node: Int) throws(ChaosError) -> Int {
        var flushedSizes: [Int: Int] = [:]
        for line in self.lines(of: self.flushesFile(of: node)) {
            let numbers = line.split(separator: " ").compactMap { Int($0) }
            if numbers.count == 2 { flushedSizes[numbers[0]] = numbers[1] }
        }
        let folder = self.dataFolder(of: node)
        var lostCount = 0
        do {
            for name in try FileManager.default.subpathsOfDirectory(atPath: folder) where name.hasSuffix(".log") {
                var status = stat()
                guard stat("\(folder)/\(name)", &status) == 0 else { throw POSIXError(.ENOENT) }
                let kept = min(status.st_size, flushedSizes[Int(status.st_ino)] ?? 0)
                guard truncate("\(folder)/\(name)", kept) == 0 else { throw POSIXError(.EIO) }
                lostCount += status.st_size - kept
            }
        } catch {
            throw ChaosError(.file, "cannot cut the segments of node \(node): \(FileFailure.reason(error))")
        }
        return lostCount
    }

    /// A value in the `meta.properties` of a node.
    private func identity(_ key: String, of node: Int) throws(ChaosError) -> String {
        let file = "\(self.logDirectories(of: node)[0])/meta.properties"
        guard let line = self.lines(of: file).first(where: { $0.hasPrefix("\(key)=") }) else {
            throw ChaosError(.file, "\(file) has no \(key)")
        }
        return String(line.dropFirst(key.count + 1))
    }

    private func lines(of file: String) -> [String] {
        String(decoding: FileManager.default.contents(atPath: file) ?? Data(), as: UTF8.self)
            .split(separator: "\n").map(String.init)
    }
}
