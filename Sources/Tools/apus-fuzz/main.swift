import Configuration
import Foundation
import Fuzz

// apus-fuzz: sends generated requests to a cluster of real processes. Exits with 1 after a failure.

let declaration = CommandDeclaration(
    "apus-fuzz", "Send generated requests, sound and absurd ones, to a cluster of real processes.",
    options: [
        OptionDeclaration("--program", value: "FILE", required: true, completion: .files, "The broker program."),
        OptionDeclaration(
            "--package", value: "FOLDER", completion: .directories,
            "The package with the schemas; by default this folder."),
        OptionDeclaration(
            "--folder", value: "FOLDER", completion: .directories,
            "Where the nodes live; emptied before. Default: .local/fuzz"),
        OptionDeclaration("--seconds", value: "N", "How long; 30 by default, and a day with --frames."),
        OptionDeclaration("--frames", value: "N", "End after so many requests, if the time is not up before."),
        OptionDeclaration("--memory", value: "MB", "The resident memory that a node may have; 250 by default."),
        OptionDeclaration("--seed", value: "N", "The same seed makes the same requests; a fresh one by default."),
        OptionDeclaration("--nodes", value: "N", "Nodes of the cluster; 1 by default."),
        OptionDeclaration("--clients", value: "N", "Clients that send at the same time; 6 by default."),
        OptionDeclaration(
            "--long-arrays", value: "N", "One in so many requests may have an array of megabytes; 300 by default."),
        OptionDeclaration(
            "--wait", value: "MS",
            "How long an honest client may wait for an answer; 1000 by default. A debug build takes more."),
        OptionDeclaration("--port", value: "N", "The first of the ports that the cluster takes; 21092 by default."),
        OptionDeclaration(
            "--replay", value: "FILE", completion: .files, "Send the frames of a failure again, one by one."),
    ],
    examples: ["apus-fuzz --program .build/release/apus --seconds 600"])

func run(_ parsed: ParsedCommand) throws -> Int32 {
    let seed = try parsed.integer("--seed").map(UInt64.init) ?? UInt64.random(in: 1...1_000_000_000)
    var options = FuzzOptions(
        program: parsed.required("--program"), package: parsed.value("--package") ?? ".",
        folder: parsed.value("--folder") ?? ".local/fuzz", seed: seed)
    let frameCount = try parsed.integer("--frames", least: 1)
    options.frameCount = frameCount ?? .max
    options.seconds = Double(try parsed.integer("--seconds", least: 1) ?? (frameCount == nil ? 30 : 86_400))
    options.residentBytesMax = (try parsed.integer("--memory", least: 1) ?? 250) << 20
    options.nodeCount = try parsed.integer("--nodes", least: 1) ?? 1
    options.clientCount = try parsed.integer("--clients", least: 1) ?? 6
    options.waitMax = Double(try parsed.integer("--wait", least: 1) ?? 1000) / 1000
    options.longArrayInterval = try parsed.integer("--long-arrays", least: 1) ?? 300
    options.firstPort = try parsed.integer("--port", least: 1) ?? 21_092
    let run = try FuzzRun(options) { FileHandle.standardOutput.write(Data(($0 + "\n").utf8)) }
    if let file = parsed.value("--replay") { return try run.replay(file) ? 0 : 1 }
    return try run.run() ? 0 : 1
}

do {
    switch try CommandParser(declaration).parse(Array(CommandLine.arguments.dropFirst())) {
    case .show(let text): print(text)
    case .run(let parsed):
        let status = try run(parsed)
        fflush(nil)
        _exit(status)
    }
} catch {
    FileHandle.standardError.write(Data("apus-fuzz: \(error)\n".utf8))
    fflush(nil)
    _exit(2)
}
