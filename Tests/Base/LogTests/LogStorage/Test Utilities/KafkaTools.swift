import Foundation
import TestSupport

/// The tools of the Apache Kafka in `KAFKA_HOME`.
enum KafkaTools {
    static let path: String? = {
        guard ProcessInfo.processInfo.environment["KAFKA_HOME"] != nil else { return nil }
        return Repository.root.appending(path: "scripts/kafka/bin/kafka").path
    }()

    /// The reason why a test is skipped without the tools.
    static let absence = "KAFKA_HOME is not set"

    /// The output of a tool to stdout and stderr.
    static func run(_ arguments: [String]) throws -> String {
        let process = Process()
        process.executableURL = URL(filePath: self.path ?? "")
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment.merging(
            ["KAFKA_HEAP_OPTS": "-Xmx128m", "KAFKA_JIT": "1"], uniquingKeysWith: { $1 })
        let pipe = Pipe()
        process.standardOutput = pipe
        process.standardError = pipe
        try process.run()
        let output = pipe.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return String(decoding: output, as: UTF8.self) + "exit \(process.terminationStatus)"
    }
}

/// A temporary directory for a test.
final class TemporaryFolder {
    let path: String

    init() throws {
        let url = FileManager.default.temporaryDirectory.appending(path: "apus-log-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: url, withIntermediateDirectories: true)
        self.path = url.path
    }

    /// A copy of a fixture directory.
    @discardableResult
    func copy(fixture name: String, as folder: String = "orders-0") throws -> String {
        let source = try Self.fixture(name)
        let target = "\(self.path)/\(folder)"
        try FileManager.default.copyItem(atPath: source, toPath: target)
        return target
    }

    private struct NoFixtures: Error {}

    static func fixture(_ name: String) throws -> String {
        guard let fixtures = Bundle.module.resourceURL?.appending(path: "Fixtures") else { throw NoFixtures() }
        return fixtures.appending(path: name).path
    }

    deinit {
        do {
            try FileManager.default.removeItem(atPath: self.path)
        } catch {
            print("left behind: \(self.path)")
        }
    }
}
