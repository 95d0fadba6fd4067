import Configuration
import Core
import FoundationEssentials
import Glibc

/// The nodes of a cluster in a directory: formats, starts, kills, restarts and stops them.
package struct LocalCluster: Sendable {
    package let folder: String
    package private(set) var layout: ClusterLayout
    /// The broker program: `PROGRAM storage format ...` and `PROGRAM server FILE`.
    package let program: String
    /// Whether a node is killed when the thread that has started it ends. Ctrl-C and kill -9 end all threads.
    package var bindsNodes = false

    /// Opens the cluster in `folder`.
    ///
    /// - Throws: `unknownNode` if there is none, `damagedDescription` if its description is invalid.
    package init(opening folder: String, program: String) throws(LocalClusterError) {
        self.init(try Self.description(in: folder), in: folder, program: program)
    }

    init(_ description: ClusterDescription, in folder: String, program: String) {
        self.folder = folder
        self.layout = description.layout
        self.program = program
    }

    static func description(in folder: String) throws(LocalClusterError) -> ClusterDescription {
        guard let contents = FileManager.default.contents(atPath: "\(folder)/cluster.json") else {
            throw LocalClusterError(.unknownNode, "there is no cluster in \(folder); create one with 'apus cluster up'")
        }
        guard let description = ClusterDescription(json: contents) else {
            throw LocalClusterError(
                .damagedDescription,
                "\(folder)/cluster.json is invalid; restore it from a copy, or specify a new directory with --dir")
        }
        return description
    }

    /// Creates the description of a new cluster in `folder` and formats its nodes, except those that are already
    /// formatted. If the process is killed meanwhile, `start` completes that.
    ///
    /// - Throws: `folder` if it cannot be written, has the data of an unknown cluster, or if `check(folder:)` refuses it.
    package init(
        creating layout: ClusterLayout, in folder: String, program: String
    ) throws(LocalClusterError) {
        try Self.check(folder: folder)
        self.folder = folder
        self.layout = layout
        self.program = program
        let exists = FileManager.default.fileExists(atPath:)
        if !exists("\(folder)/cluster.json"),
            self.nodes.contains(where: { exists("\(folder)/\($0)/data/meta.properties") })
        {
            throw LocalClusterError(
                .folder,
                "\(folder) has the data of nodes, but no cluster.json; restore that file, or specify a new directory")
        }
        do {
            for node in self.nodes {
                try FileManager.default.createDirectory(
                    atPath: self.path(of: node), withIntermediateDirectories: true)
                let text = layout.properties(of: node, dataFolder: "\(self.path(of: node))/data")
                try text.write(toFile: self.propertiesFile(of: node), atomically: true, encoding: .utf8)
            }
            try Data().write(to: URL(filePath: self.creationMarker))
        } catch {
            throw Self.unwritable(folder, error)
        }
        try self.describe()
        let new = self.nodes.filter { !FileManager.default.fileExists(atPath: "\(self.path(of: $0))/data") }
        do throws(LocalClusterError) {
            try self.completeCreation()
        } catch {
            // The next command creates the cluster again, with other settings and another cluster id.
            try self.remove(["\(folder)/cluster.json"] + new.map { "\(self.path(of: $0))/data" })
            throw error
        }
    }

    /// It exists until all nodes of a new cluster are formatted.
    private var creationMarker: String { "\(self.folder)/creating" }

    private func completeCreation() throws(LocalClusterError) {
        guard FileManager.default.fileExists(atPath: self.creationMarker) else { return }
        for node in self.nodes { try self.format(node) }
        try self.remove([self.creationMarker])
    }

    /// Creates `folder`, waits until no other command has locked it, and locks it until this process ends.
    ///
    /// - Parameter waiting: called first if another command has the lock.
    package static func lock(folder: String, waiting: () -> Void) throws(LocalClusterError) {
        try self.check(folder: folder)
        do {
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        } catch {
            throw self.unwritable(folder, error)
        }
        if FolderLock(folder) != nil { return }
        if errno == EWOULDBLOCK { waiting() }
        guard FolderLock(folder, waits: true) != nil else {
            throw LocalClusterError(.folder, "cannot lock \(folder): \(String(cString: strerror(errno)))")
        }
    }

    private static func unwritable(_ folder: String, _ error: any Error) -> LocalClusterError {
        LocalClusterError(.folder, "cannot write the directory of the cluster \(folder): \(FileFailure.reason(error))")
    }

    /// Whether `log.dirs` can name directories below `path`. A comma separates its entries, and a backslash begins an
    /// escape in a properties file.
    package static func fitsIntoConfigs(_ path: String) -> Bool {
        !path.utf8.contains { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: "\\") || $0 < 0x20 }
    }

    /// - Throws: `folder` unless the path fits into configs. Nodes would write their data to other directories.
    package static func check(folder: String) throws(LocalClusterError) {
        guard !self.fitsIntoConfigs(folder) else { return }
        throw LocalClusterError(
            .folder,
            "log.dirs cannot name \(folder); specify a directory without commas, backslashes and control characters")
    }

    /// Adds brokers until the cluster has `count` nodes, at most 99. They have the configs of node 0 and
    /// `extraProperties`, and are formatted but not started.
    ///
    /// `cluster.json` is replaced last and atomically. After an error or a crash the cluster has its old nodes, and the
    /// next call continues with the directories that exist.
    package mutating func grow(to count: Int, extraProperties: [String]) throws(LocalClusterError) {
        precondition((self.layout.nodeCount...99).contains(count))
        try self.followMove()
        guard let first = FileManager.default.contents(atPath: self.propertiesFile(of: 0)) else {
            throw LocalClusterError(.folder, "cannot read \(self.propertiesFile(of: 0)), whose configs new nodes get")
        }
        var grown = self
        grown.layout.nodeCount = count
        do throws(ConfigurationError) {
            let text = try FileText.decode(Array(first), file: self.propertiesFile(of: 0))
            grown.layout.extraProperties = self.layout.sharedProperties(in: text) + extraProperties
        } catch {
            throw LocalClusterError(.folder, error.message)
        }
        for node in self.layout.nodeCount..<count {
            try grown.checkPorts(of: node)
            do {
                try FileManager.default.createDirectory(atPath: self.path(of: node), withIntermediateDirectories: true)
                try grown.layout.properties(of: node, dataFolder: "\(self.path(of: node))/data")
                    .write(toFile: self.propertiesFile(of: node), atomically: true, encoding: .utf8)
            } catch {
                throw LocalClusterError(
                    .folder, "cannot write \(self.propertiesFile(of: node)): \(FileFailure.reason(error))")
            }
            try grown.format(node)
        }
        try grown.describe()
        self = grown
    }

    /// Writes `cluster.json`.
    func describe() throws(LocalClusterError) {
        let description = ClusterDescription(layout: self.layout, directory: self.folder)
        try ClusterFiles.replace("\(self.folder)/cluster.json", with: try description.json)
    }

    /// Deletes the data of a stopped node and formats it again.
    package func replaceDisk(of node: Int) throws(LocalClusterError) {
        precondition(self.process(of: node) == nil, "the node is running")
        try self.followMove()
        try self.remove(["\(self.path(of: node))/data"])
        try self.format(node)
    }

    private func remove(_ paths: [String]) throws(LocalClusterError) {
        for path in paths where FileManager.default.fileExists(atPath: path) {
            do {
                try FileManager.default.removeItem(atPath: path)
            } catch {
                throw LocalClusterError(.folder, "cannot remove \(path): \(FileFailure.reason(error))")
            }
        }
    }

    package var nodes: Range<Int> { 0..<self.layout.nodeCount }

    package func path(of node: Int) -> String { "\(self.folder)/\(node)" }

    package func propertiesFile(of node: Int) -> String { "\(self.path(of: node))/server.properties" }

    package func logFile(of node: Int) -> String { "\(self.path(of: node))/server.log" }

    /// The value of a config in the file of a node; nil if the file does not set it.
    package func config(_ key: String, of node: Int) -> String? {
        ClusterFiles.properties(ClusterFiles.bytes(self.propertiesFile(of: node)))[key]?.value.trimmed
    }

    /// The process of a node, or nil if it is not running.
    package func process(of node: Int) -> NodeProcess? {
        guard let contents = FileManager.default.contents(atPath: "\(self.path(of: node))/process") else {
            let file = ClusterFiles.resolved(self.propertiesFile(of: node))
            return NodeProcess.find { $0.count == 3 && $0[1] == "server" && ClusterFiles.resolved($0[2]) == file }
        }
        let words = String(decoding: contents, as: UTF8.self).split(whereSeparator: \.isWhitespace)
        guard words.count == 2, let pid = Int32(words[0]), let start = UInt64(words[1]) else { return nil }
        let process = NodeProcess(pid: pid, startTicks: start)
        return process.isRunning && !self.belongsToOriginal(process, node) ? process : nil
    }

    /// The copy of a running cluster has the `process` files of the original.
    private func belongsToOriginal(_ process: NodeProcess, _ node: Int) -> Bool {
        process.arguments.contains { file in
            file.hasSuffix("/\(node)/server.properties") && FileManager.default.fileExists(atPath: file)
                && ClusterFiles.resolved(file) != ClusterFiles.resolved(self.propertiesFile(of: node))
        }
    }

    /// Starts a stopped node. It may not accept connections yet when this returns.
    ///
    /// - Throws: `portInUse` if another process listens on one of its ports.
    @discardableResult
    package func start(_ node: Int) throws(LocalClusterError) -> NodeProcess {
        try self.checkKnown(node)
        if let running = self.process(of: node) { return running }
        try self.followMove()
        try self.completeCreation()
        try self.checkPorts(of: node)
        let arguments = ["server", self.propertiesFile(of: node)]
        let process =
            if self.bindsNodes {
                try NodeProcess.startBound(program: self.program, arguments: arguments, logFile: self.logFile(of: node))
            } else {
                try NodeProcess.start(program: self.program, arguments: arguments, logFile: self.logFile(of: node))
            }
        do {
            try "\(process.pid) \(process.startTicks)\n".write(
                toFile: "\(self.path(of: node))/process", atomically: true, encoding: .utf8)
        } catch {
            process.send(signal: SIGKILL)
            throw LocalClusterError(
                .folder, "cannot write \(self.path(of: node))/process: \(FileFailure.reason(error))")
        }
        return process
    }

    /// Starts all stopped nodes.
    ///
    /// - Throws: `portInUse` before any node starts, because the others would connect to the process that has the port.
    package func startAll() throws(LocalClusterError) {
        for node in self.nodes where self.process(of: node) == nil { try self.checkPorts(of: node) }
        for node in self.nodes { try self.start(node) }
    }

    /// Kills a node with SIGKILL.
    package func kill(_ node: Int) throws(LocalClusterError) {
        try self.checkKnown(node)
        guard let process = self.process(of: node) else { return }
        process.send(signal: SIGKILL)
        guard process.waitUntilEnded(seconds: 5) else {
            throw LocalClusterError(.notReady, "node \(node) (pid \(process.pid)) is still running 5 s after kill -9")
        }
    }

    /// Stops a node with SIGSTOP, or lets it go on.
    package func freeze(_ node: Int, _ isFrozen: Bool) {
        self.process(of: node)?.send(signal: isFrozen ? SIGSTOP : SIGCONT)
    }

    /// Shuts down all running nodes and waits. Kills nodes that are still running after `seconds`.
    package func stop(_ nodes: some Sequence<Int>, seconds: Double = 30) {
        let processes = nodes.compactMap { self.process(of: $0) }
        for process in processes { for signal in [SIGCONT, SIGTERM] { process.send(signal: signal) } }
        for process in processes where !process.waitUntilEnded(seconds: seconds) {
            process.send(signal: SIGKILL)
            _ = process.waitUntilEnded(seconds: 5)
        }
    }

    /// Waits until the node accepts connections on its client port.
    package func waitUntilListening(_ node: Int, seconds: Double = 30) throws(LocalClusterError) {
        let port = self.layout.clientPort(of: node)
        let ready = pollUntil(seconds: seconds) {
            Self.accepts(port: port) || self.process(of: node) == nil
        }
        guard self.process(of: node) != nil else { throw self.exited(node) }
        guard ready else {
            throw LocalClusterError(
                .notReady, "node \(node) does not accept connections on port \(port); see \(self.logFile(of: node))")
        }
    }

    /// The error for a node that has exited by itself.
    package func exited(_ node: Int) -> LocalClusterError {
        let log = FileManager.default.contents(atPath: self.logFile(of: node)) ?? Data()
        let lines = String(decoding: log.suffix(4096), as: UTF8.self).split(separator: "\n")
        return LocalClusterError(
            .notReady, "node \(node) has exited; see \(self.logFile(of: node)), which ends with: \(lines.last ?? "")")
    }

    private func checkPorts(of node: Int) throws(LocalClusterError) {
        for port in self.layout.ports(of: node) where Self.accepts(port: port) {
            throw LocalClusterError(
                .portInUse, "node \(node) cannot start, because another process uses port \(port)")
        }
    }

    private func checkKnown(_ node: Int) throws(LocalClusterError) {
        guard self.nodes.contains(node) else {
            throw LocalClusterError(.unknownNode, "node \(node) does not exist; the cluster has nodes \(self.nodes)")
        }
    }

    private func format(_ node: Int) throws(LocalClusterError) {
        let process = try NodeProcess.start(
            program: self.program,
            arguments: [
                "storage", "format", "--ignore-formatted", "-t", self.layout.clusterID, "-c",
                self.propertiesFile(of: node),
            ],
            logFile: "\(self.path(of: node))/format.log")
        guard process.waitForExit() == 0 else {
            let output = FileManager.default.contents(atPath: "\(self.path(of: node))/format.log") ?? Data()
            throw LocalClusterError(
                .format, "formatting node \(node) failed: \(String(decoding: output, as: UTF8.self))")
        }
    }

    /// Whether a process accepts connections on `port` of this machine.
    package static func accepts(port: Int) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        // If the system selected `port` for this socket, it would connect to itself, and the node could not listen. From
        // another address it cannot.
        return self.call(bind, descriptor, host: "127.0.0.2", port: 0)
            && self.call(connect, descriptor, host: ClusterLayout.host, port: port)
    }

    private static func call(
        _ function: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Int32, _ descriptor: Int32, host: String, port: Int
    ) -> Bool {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(port)).bigEndian
        address.sin_addr.s_addr = inet_addr(host)
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                function(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
    }
}

/// An error of a cluster's processes or files.
package struct LocalClusterError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// A file or directory could not be read or written.
        case folder
        /// A program could not be started.
        case spawn
        /// Another process uses a port of a node.
        case portInUse
        /// A node exited or did not respond in time.
        case notReady
        /// The directory has no cluster, or the cluster has no such node.
        case unknownNode
        /// The description of the cluster cannot be read by this version.
        case damagedDescription
        /// Formatting a node's storage failed.
        case format
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func == (lhs: LocalClusterError, rhs: LocalClusterError) -> Bool {
        lhs.code == rhs.code
    }

    package var description: String { self.message }
}
