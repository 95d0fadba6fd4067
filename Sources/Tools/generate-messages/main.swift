import Foundation
import Generator

// generate-messages [--check | --promise] [PACKAGE]
//
// Writes the Generated directories of the package (by default the current directory). With --check, writes nothing and
// exits with 1 if a file would change or if a schema breaks compatibility. With --promise, makes the current schemas
// the baseline for compatibility.

var arguments = CommandLine.arguments.dropFirst()
let checks = arguments.first == "--check"
let promises = arguments.first == "--promise"
if checks || promises { arguments.removeFirst() }
guard arguments.count <= 1, arguments.first?.hasPrefix("-") != true else {
    FileHandle.standardError.write(Data("usage: generate-messages [--check | --promise] [PACKAGE]\n".utf8))
    exit(2)
}
let root = URL(fileURLWithPath: arguments.first ?? FileManager.default.currentDirectoryPath)

do {
    var differs = false
    for target in GeneratedTarget.all(packageAt: root) {
        if promises {
            if try target.promise() { print("\(target.folder.lastPathComponent): updated the baseline") }
            continue
        }
        for problem in try target.brokenPromises() {
            differs = true
            print("\(target.folder.lastPathComponent)/Schemas: \(problem)")
        }
        for path in checks ? try target.differences() : try target.write() {
            differs = true
            print("\(target.folder.lastPathComponent)/Generated/\(path)\(checks ? " differs from its schema" : "")")
        }
    }
    exit(checks && differs ? 1 : 0)
} catch {
    FileHandle.standardError.write(Data("generate-messages: \(error)\n".utf8))
    exit(2)
}
