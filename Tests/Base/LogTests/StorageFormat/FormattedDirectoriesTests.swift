import Log
import SimulatedStorage
import System
import Testing

@Suite("The state of log directories")
struct FormattedDirectoriesTests {
    private func problems(_ text: String) throws -> [String] {
        let fileSystem = SimulatedFileSystem()
        for (path, text) in [("/a", text), ("/b", "version=1\ncluster.id=c\nnode.id=1\n")] {
            try fileSystem.createDirectory(path)
            try fileSystem.replaceContents(of: "\(path)/meta.properties", with: Array(text.utf8))
        }
        return try FormattedDirectories.read(["/a", "/b"], fileSystem: fileSystem).problems
    }

    @Test(
        "a damaged meta.properties is named with its remedy, and no other directory is blamed",
        arguments: ["", "\0\0\0\0", "#\nnode.id=1\n", "version=1\nnode.id=1\n"])
    func damaged(text: String) throws {
        let problems = try self.problems(text)
        #expect(problems.count == 1 && problems[0].hasPrefix("/a/meta.properties is empty or damaged; restore it"))
    }

    @Test("a meta.properties from a cluster with ZooKeeper is not damaged")
    func legacy() throws {
        #expect(try self.problems("version=0\nbroker.id=1\n").allSatisfy { !$0.contains("damaged") })
    }
}
