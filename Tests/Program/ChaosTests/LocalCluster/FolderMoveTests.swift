import Chaos
import Foundation
import Testing

@Suite("A cluster's directory that was copied or moved")
final class FolderMoveTests {
    private let root = "\(NSTemporaryDirectory())apus-move-\(UUID().uuidString)"

    deinit {
        do { try FileManager.default.removeItem(atPath: self.root) } catch { Issue.record("\(error)") }
    }

    @Test(
        "has its new path in every config, and only once",
        arguments: [("a", "b"), ("a", "a/inside"), ("a/inside", "a"), ("a", "ab")], [false, true])
    func rewriting(paths: (old: String, new: String), isOld: Bool) throws {
        let lines = { (name: String) in
            [
                "apus.cloud.store = \(self.root)/\(name)/store",
                "ssl.keystore.location=\(self.root)/\(name)-keys/a.pem",
                "ssl.truststore.location=/mnt\(self.root)/\(name)/ca.pem",
            ]
        }
        try self.create(paths.old, lines(paths.old), isOld: isOld)
        let description = try Data(contentsOf: URL(filePath: "\(self.root)/\(paths.old)/cluster.json"))
        let copy = try self.copy(paths.old, to: paths.new)
        let expected =
            ["log.dirs=\(copy.folder)/0/data", lines(paths.new)[0]] + lines(paths.old).dropFirst()

        #expect(try copy.followMove()?.former == "\(self.root)/\(paths.old)")
        #expect(try self.pathLines(copy) == expected)
        #expect(try copy.followMove() == nil)
        // As after a crash before the description was replaced.
        try description.write(to: URL(filePath: "\(copy.folder)/cluster.json"))
        try copy.followMove()
        #expect(try self.pathLines(copy) == expected)
    }

    @Test(
        "is refused, unchanged, if it shares data with its original",
        arguments: ["log.dirs=/mnt/disk", "metadata.log.dir=metadata", "apus.cloud.store=s3://bucket/prefix"])
    func sharedData(line: String) throws {
        try self.create("a", [line], isOld: true)
        let copy = try self.copy("a", to: "b")
        let before = try self.pathLines(copy)
        #expect(throws: LocalClusterError(.folder, "")) { try copy.start(0) }
        #expect(try self.pathLines(copy) == before)

        try FileManager.default.removeItem(atPath: "\(self.root)/a")
        #expect(try copy.followMove()?.outside.last == line.split(separator: "=").last.map(String.init))
    }

    @Test("is found also if a command has spelled it differently", arguments: ["a/", "./a", "a/../a"])
    func spelling(given: String) throws {
        try FileManager.default.createDirectory(atPath: "\(self.root)/a", withIntermediateDirectories: true)
        try self.create(given, ["metadata.log.dir=\(self.root)/a/metadata"], isOld: false)
        try FileManager.default.moveItem(atPath: "\(self.root)/a", toPath: "\(self.root)/b")
        let moved = try LocalCluster(opening: "\(self.root)/b", program: "")
        try moved.followMove()
        #expect(
            try self.pathLines(moved) == ["log.dirs=\(self.root)/b/0/data", "metadata.log.dir=\(self.root)/b/metadata"])
    }

    @Test("also corrects a node that is copied into it later, and keeps the mode of its file")
    func refreshedNode() throws {
        try self.create("a", [], isOld: false)
        let copy = try self.copy("a", to: "b")
        try copy.followMove()
        try FileManager.default.removeItem(atPath: copy.path(of: 0))
        try FileManager.default.copyItem(atPath: "\(self.root)/a/0", toPath: copy.path(of: 0))
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: copy.propertiesFile(of: 0))
        try copy.followMove()
        #expect(try self.pathLines(copy) == ["log.dirs=\(copy.folder)/0/data"])
        let mode = try FileManager.default.attributesOfItem(atPath: copy.propertiesFile(of: 0))[.posixPermissions]
        #expect(mode as? Int == 0o600)
    }

    @Test("follows the move only once a file in UTF-16 is saved as UTF-8")
    func wideFile() throws {
        try self.create("a", [], isOld: false)
        let copy = try self.copy("a", to: "b")
        try FileManager.default.removeItem(atPath: "\(self.root)/a")
        let file = copy.propertiesFile(of: 0)
        let text = try String(contentsOfFile: file, encoding: .utf8)
        try text.write(toFile: file, atomically: false, encoding: .utf16)
        #expect(throws: LocalClusterError(.folder, "")) { try copy.followMove() }
        try text.write(toFile: file, atomically: false, encoding: .utf8)
        try copy.followMove()
        #expect(copy.config("log.dirs", of: 0) == "\(copy.folder)/0/data")
    }

    @Test("gets no new broker from a file in UTF-16 or Latin-1", arguments: [String.Encoding.utf16, .isoLatin1])
    func growth(encoding: String.Encoding) throws {
        try self.create("a", ["ssl.key.password=grüße"], isOld: false)
        var cluster = try LocalCluster(opening: "\(self.root)/a", program: "/bin/true")
        let file = cluster.propertiesFile(of: 0)
        let text = try String(contentsOfFile: file, encoding: .utf8)
        try text.write(toFile: file, atomically: false, encoding: encoding)
        #expect(throws: LocalClusterError(.folder, "")) { try cluster.grow(to: 2, extraProperties: []) }
        try text.write(toFile: file, atomically: false, encoding: .utf8)
        try cluster.grow(to: 2, extraProperties: [])
        #expect(cluster.config("ssl.key.password", of: 1) == "grüße")
    }

    @Test("is refused until it has the object store of its original")
    func missingStore() throws {
        try self.create("a", ["apus.cloud.store=\(self.root)/a/store"], isOld: false)
        try FileManager.default.createDirectory(atPath: "\(self.root)/a/store", withIntermediateDirectories: true)
        let copy = try self.copy("a", to: "b")
        #expect(throws: LocalClusterError(.folder, "")) { try copy.followMove() }
        try FileManager.default.copyItem(atPath: "\(self.root)/a/store", toPath: "\(copy.folder)/store")
        #expect(try copy.followMove()?.former == "\(self.root)/a")
    }

    @Test("is not confused with a link to it, or with a disk that the user has chosen")
    func noMove() throws {
        try FileManager.default.createDirectory(atPath: "\(self.root)/disk/0/data", withIntermediateDirectories: true)
        try self.create("a", ["log.dirs=\(self.root)/disk/0/data"], isOld: true)
        try FileManager.default.createSymbolicLink(atPath: "\(self.root)/link", withDestinationPath: "a")
        #expect(try LocalCluster(opening: "\(self.root)/link", program: "").followMove() == nil)
    }

    /// - Parameter isOld: whether the description is that of release 0.3.0, which lacks the directory.
    private func create(_ name: String, _ lines: [String], isOld: Bool) throws {
        let folder = "\(self.root)/\(name)"
        let layout = ClusterLayout(nodeCount: 1, firstPort: 10_000, clusterID: "x", extraProperties: lines)
        _ = try LocalCluster(creating: layout, in: folder, program: "/bin/true")
        try FileManager.default.createDirectory(atPath: "\(folder)/0/data", withIntermediateDirectories: true)
        guard isOld else { return }
        try Data(#"{"clusterID": "x", "firstPort": 10000, "nodes": 1}"#.utf8)
            .write(to: URL(filePath: "\(folder)/cluster.json"))
    }

    private func copy(_ name: String, to other: String) throws -> LocalCluster {
        let folder = "\(self.root)/\(other)"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        for entry in ["0", "cluster.json"] {
            try FileManager.default.copyItem(atPath: "\(self.root)/\(name)/\(entry)", toPath: "\(folder)/\(entry)")
        }
        return try LocalCluster(opening: folder, program: "/bin/true")
    }

    private func pathLines(_ cluster: LocalCluster) throws -> [String] {
        try String(contentsOfFile: cluster.propertiesFile(of: 0), encoding: .utf8).split(separator: "\n")
            .filter { $0.contains(self.root) }.map(String.init)
    }
}
