import Configuration
import Core
import FoundationEssentials

/// The directory of a cluster after it was copied or moved.
///
/// The configs of its nodes have absolute paths, so that every tool can read them from any working directory. Until they
/// are rewritten, they name the data of the original.
struct FolderMove {
    /// The paths that the configs have for the directory. There are several if commands have spelled it differently.
    let formerPaths: [String]
    private let cluster: LocalCluster

    /// The configs that name where a node writes.
    private static let dataKeys = ["log.dirs", "log.dir", "metadata.log.dir", "apus.cloud.store"]
    /// What can stand before and after a path in a properties file.
    private static let openers = Array("=:, \t\"".utf8)
    private static let closers = Array("/, \t\"\r\n".utf8)

    /// Nil if the cluster is where its configs say.
    ///
    /// - Parameter recorded: the directory in `cluster.json`, which release 0.3.0 did not write.
    init?(_ cluster: LocalCluster, recorded: String?) {
        let here = ClusterFiles.resolved(cluster.folder)
        let isAtHome = recorded.map(ClusterFiles.resolved) == here
        let found = cluster.nodes.flatMap { Self.foldersInConfigs(of: $0, cluster, isAtHome: isAtHome) }
        let others = (found + [recorded ?? here]).filter { ![here, "/"].contains(ClusterFiles.resolved($0)) }
        self.formerPaths = Set(others.flatMap(Self.spellings)).sorted { ($0.count, $0) < ($1.count, $1) }
        self.cluster = cluster
        guard !self.formerPaths.isEmpty else { return nil }
    }

    /// The contents of a node's `server.properties` with the present path of the directory.
    ///
    /// - Throws: `folder` if the node would still write to the data of the original.
    func rewritten(_ bytes: [UInt8], of node: Int) throws(LocalClusterError) -> [UInt8] {
        try LocalCluster.check(folder: self.cluster.folder)
        let result = self.replacingPaths(in: bytes)
        let file = self.cluster.propertiesFile(of: node)
        do throws(ConfigurationError) {
            try FileText.requireNoZeros(bytes, file: file)
        } catch {
            throw LocalClusterError(.folder, error.message)
        }
        for original in self.formerPaths {
            let taken = self.cluster.nodes.flatMap {
                Self.dataPaths(in: ClusterFiles.bytes("\(original)/\($0)/server.properties"))
            }
            let isTaken = Set(taken.map { ClusterFiles.resolved($0.path) }).contains
            guard let shared = Self.dataPaths(in: result).first(where: { isTaken(ClusterFiles.resolved($0.path)) })
            else {
                continue
            }
            throw LocalClusterError(
                .folder,
                "\(self.cluster.folder) is a copy of \(original), and both would write to \(shared.path); in "
                    + "\(file), set \(shared.key) to a copy of that data")
        }
        return result
    }

    /// Checks that the object store of these rewritten configs has come along.
    ///
    /// - Throws: `folder` if it has stayed in the former directory.
    func checkStore(in bytes: [UInt8]) throws(LocalClusterError) {
        let exists = FileManager.default.fileExists(atPath:)
        let folder = self.cluster.folder
        guard let store = ClusterFiles.properties(bytes)["apus.cloud.store"]?.value.trimmed,
            store.hasPrefix("\(folder)/"), !exists(store),
            let original = self.formerPaths.map({ $0 + store.dropFirst(folder.count) }).first(where: exists)
        else { return }
        throw LocalClusterError(.folder, "\(folder) lacks the cluster's object store; copy \(original) to \(store)")
    }

    /// Where a node with these configs writes outside of the directory. Empty if the original still exists, because
    /// `rewritten` has then refused the paths that both have.
    func outsidePaths(in bytes: [UInt8]) -> [String] {
        if self.formerPaths.contains(where: { FileManager.default.fileExists(atPath: "\($0)/cluster.json") }) {
            return []
        }
        let inside = ClusterFiles.resolved(self.cluster.folder) + "/"
        return Self.dataPaths(in: bytes).map(\.path).filter { !(ClusterFiles.resolved($0) + "/").hasPrefix(inside) }
    }

    /// Of the directory's old and new paths, the longest one that fits decides, because one may be inside the other.
    private func replacingPaths(in bytes: [UInt8]) -> [UInt8] {
        let present = Array(FileText.escaped(self.cluster.folder).utf8)
        let spellings = (self.formerPaths + [self.cluster.folder])
            .flatMap { [Array($0.utf8), Array(FileText.escaped($0).utf8)] }.sorted { $0.count > $1.count }
        var result: [UInt8] = []
        var rest = bytes[...]
        while let byte = rest.first {
            let found = spellings.first { path in
                result.last.map(Self.openers.contains) == true && rest.starts(with: path)
                    && rest.dropFirst(path.count).first.map(Self.closers.contains) != false
            }
            result += found == nil ? [byte] : present
            rest = rest.dropFirst(found?.count ?? 1)
        }
        return result
    }

    /// The user's own configs may have a path without the dots, slashes and links that a command was given.
    private static func spellings(of path: String) -> [String] {
        var parts: [Substring] = []
        for part in path.split(separator: "/") where part != "." {
            if part == ".." { _ = parts.popLast() } else { parts.append(part) }
        }
        return [path, ClusterFiles.resolved(path)] + (parts.isEmpty ? [] : ["/" + parts.joined(separator: "/")])
    }

    /// Each DIR of `log.dirs=DIR/NODE/data` that is the directory of a cluster, or has disappeared while the data is here.
    /// Any other is a disk that the user has chosen.
    ///
    /// - Parameter isAtHome: whether the directory has not moved. Single nodes may still come from another one.
    private static func foldersInConfigs(of node: Int, _ cluster: LocalCluster, isAtHome: Bool) -> [String] {
        let exists = FileManager.default.fileExists(atPath:)
        let suffix = "/\(node)/data"
        return ClusterFiles.properties(ClusterFiles.bytes(cluster.propertiesFile(of: node))).entries
            .filter { $0.key == "log.dirs" }.flatMap(self.paths(in:))
            .filter { $0.hasPrefix("/") && $0.hasSuffix(suffix) }.map { String($0.dropLast(suffix.count)) }
            .filter {
                exists("\($0)/cluster.json") || (!isAtHome && !exists($0 + suffix) && exists(cluster.folder + suffix))
            }
    }

    private static func dataPaths(in bytes: [UInt8]) -> [(key: String, path: String)] {
        ClusterFiles.properties(bytes).effective.filter { self.dataKeys.contains($0.key) }
            .flatMap { property in self.paths(in: property).map { (property.key, $0) } }
    }

    private static func paths(in property: Property) -> [String] {
        property.value.split(separator: ",").map(\.trimmed).filter { !$0.isEmpty }
    }
}

extension LocalCluster {
    /// Makes the configs of a copied or moved cluster name its own directory. Returns the former one and the data that
    /// it may share with an original elsewhere, or nil if nothing had to change.
    ///
    /// Each file is replaced atomically, and `cluster.json` last. After kill -9 or a power loss, the next call continues.
    ///
    /// - Throws: `folder` if a file cannot be written, or, before any is, if the copy shares data with its original
    ///   or lacks its store.
    @discardableResult
    package func followMove() throws(LocalClusterError) -> (former: String, outside: [String])? {
        let recorded = try Self.description(in: self.folder).directory
        guard let move = FolderMove(self, recorded: recorded) else { return nil }
        guard self.nodes.allSatisfy({ self.process(of: $0) == nil }) else {
            throw LocalClusterError(
                .folder,
                "the nodes of \(self.folder) still run with the path \(move.formerPaths[0]); stop them with "
                    + "'apus cluster down', and start them again")
        }
        var contents: [(file: String, bytes: [UInt8])] = []
        for node in self.nodes {
            let file = self.propertiesFile(of: node)
            guard let bytes = FileManager.default.contents(atPath: file) else {
                throw LocalClusterError(.folder, "cannot read \(file); copy the whole directory of the cluster")
            }
            contents.append((file, try move.rewritten(Array(bytes), of: node)))
        }
        for (_, bytes) in contents { try move.checkStore(in: bytes) }
        for (file, bytes) in contents { try ClusterFiles.replace(file, with: Data(bytes)) }
        try self.describe()
        return (move.formerPaths[0], Set(contents.flatMap { move.outsidePaths(in: $0.bytes) }).sorted())
    }

    /// The contents of a properties file as `followMove` would leave them, if it belongs to a node of a local cluster.
    /// Commands that are given the file of a copy must not work on the original.
    package static func followingMove(_ bytes: [UInt8], of file: String) throws(LocalClusterError) -> [UInt8] {
        let parts = ClusterFiles.resolved(file).split(separator: "/")
        let folder = "/" + parts.dropLast(2).joined(separator: "/")
        guard parts.last == "server.properties", let node = parts.dropLast().last.flatMap({ Int($0) }),
            let description = ClusterDescription(json: Data(ClusterFiles.bytes("\(folder)/cluster.json"))),
            let move = FolderMove(LocalCluster(description, in: folder, program: ""), recorded: description.directory)
        else { return bytes }
        return try move.rewritten(bytes, of: node)
    }
}
