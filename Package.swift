// swift-tools-version: 6.2
import PackageDescription

// A target may import the modules that it lists, and all that those may import. A module may list only modules above it.
// `Sources/README.md` says what each one holds.

/// `APUS_DEBUG=1` builds for a debugger, or for lines in a backtrace.
let isDebuggable = Context.environment["APUS_DEBUG"] != nil

/// These make a clean build much shorter.
let shortBuild: [SwiftSetting] = [
    // Without the optimizer, each variable would get a copy on the stack that only a debugger reads.
    .unsafeFlags(["-Xfrontend", "-disable-debugger-shadow-copies"]),
    .unsafeFlags(["-Xfrontend", "-gnone", "-Xfrontend", "-disable-llvm-verify"]),
    .unsafeFlags(
        [
            "-index-ignore-system-modules", "-Xfrontend", "-sil-verify-none",
            // This pass only optimizes, and takes a twentieth of the compiler's time.
            "-Xllvm", "-sil-disable-pass=mandatory-redundant-load-elimination",
        ], .when(configuration: .debug)),
]

/// Compiling a target in one piece takes the least processor time, but uses one core. These modules come last, one after
/// the other, so the other cores would be idle.
let compiledInParts: Set = ["Assembly", "Commands"]

/// With `-num-threads`, the compiler still writes the object file that the package manager expects for each source file.
let onePiece = [
    "-whole-module-optimization", "-disable-batch-mode", "-no-emit-module-separately-wmo", "-num-threads", "1",
    "-Xfrontend", "-enable-single-module-llvm-emission",
    // The compiler would record what it needs to skip unchanged files, which it cannot do here. The second flag
    // saves the hash by which a module with unchanged code avoids code generation.
    "-Xfrontend", "-disable-incremental-imports", "-Xfrontend", "-disable-incremental-llvm-codegen",
]

let common: [SwiftSetting] =
    [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .treatAllWarnings(as: .error),
        // Overlapping accesses are found by the compiler, and at run time by the tests, the fuzzer and the simulator in debug
        // builds. Checks of bounds and overflows remain in every build.
        .unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release)),
    ] + (isDebuggable ? [] : shortBuild)

// The optimizer takes most of the time of a release build, so a module gets as much of it as its work needs.

/// Fully optimized: these handle every record or request of a Kafka client, or every byte that the API sends.
let hot: Set = [
    "Core", "System", "Wire", "Messages", "Log", "Metadata", "Replication", "Coordination", "Tables", "Networking",
    "Replicas", "Serving", "Broker", "API",
]

/// Not optimized, which takes a fifth of the time: these run at a start, for a command, or a few times a second.
let cold: Set = ["Configuration", "Inspection", "Operations", "Assembly", "Chaos", "Commands"]

/// All other modules are optimized for size, and without the slowest pass for loops. That saves a fifth of the time.
let moderateOptimization = ["-Osize", "-Xllvm", "-sil-disable-pass=loop-invariant-code-motion"]

/// A debug build optimizes what reads and writes every record, and every field of a message. Assertions remain.
let optimizedInDebug: Set = isDebuggable ? [] : ["Wire"]

func settings(of name: String) -> [SwiftSetting] {
    // Specializing generic functions for callers in other modules saves 6 % of the processor time of a broker.
    let optimized = ["-cross-module-optimization"] + (hot.contains(name) ? [] : moderateOptimization)
    let flags = cold.contains(name) ? ["-Onone", "-assert-config", "Release"] : optimized
    let debugFlags = optimizedInDebug.contains(name) ? moderateOptimization + ["-assert-config", "Debug"] : []
    return common + [
        .unsafeFlags(isDebuggable || compiledInParts.contains(name) ? [] : onePiece),
        .unsafeFlags(flags, .when(configuration: .release)), .unsafeFlags(debugFlags, .when(configuration: .debug)),
    ]
}

func named(_ dependencies: [String]) -> [Target.Dependency] { dependencies.map { .byName(name: $0) } }

func module(_ name: String, _ dependencies: [String] = [], exclude: [String] = []) -> Target {
    .target(
        name: name, dependencies: named(dependencies), exclude: ["README.md"] + exclude,
        swiftSettings: settings(of: name))
}

func program(_ name: String, _ dependencies: [String]) -> Target {
    .executableTarget(name: name, dependencies: named(dependencies), swiftSettings: settings(of: name))
}

func tests(_ module: String, _ others: [String] = [], files: [String] = []) -> Target {
    .testTarget(
        name: "\(module)Tests", dependencies: named([module] + others), resources: files.map { .copy($0) },
        swiftSettings: settings(of: "\(module)Tests"))
}

/// A C library that tests load into other processes with LD_PRELOAD. The linker settings keep it from loading the
/// Swift runtime there.
func preloaded(_ name: String) -> Target {
    .target(name: name, linkerSettings: [.unsafeFlags(["-nostartfiles", "-static-stdlib"])])
}

/// - Parameter pkgConfig: nil if the compiler finds the library without flags.
func library(_ name: String, pkgConfig: String? = nil, package: String) -> Target {
    .systemLibrary(name: name, pkgConfig: pkgConfig, providers: [.apt([package])])
}

/// Targets in `Sources/NAME`, with their tests in `Tests/NAME`.
func room(_ name: String, _ targets: [Target]) -> [Target] {
    for target in targets { target.path = "\(target.isTest ? "Tests" : "Sources")/\(name)/\(target.name)" }
    return targets
}

let cLibraries = room(
    "CLibraries",
    [
        library("COpenSSL", pkgConfig: "openssl", package: "libssl-dev"),
        library("CSASL", pkgConfig: "libsasl2", package: "libsasl2-dev"),
        library("CGSSAPI", package: "libkrb5-dev"),
        library("CCurl", pkgConfig: "libcurl", package: "libcurl4-openssl-dev"),
        library("CISAL", pkgConfig: "libisal", package: "libisal-dev"),
        library("CLZ4", pkgConfig: "liblz4", package: "liblz4-dev"),
        library("CPCRE2", pkgConfig: "libpcre2-8", package: "libpcre2-dev"),
        library("CRE2", pkgConfig: "re2", package: "libre2-dev"),
        library("CSnappy", pkgConfig: "snappy", package: "libsnappy-dev"),
        library("CXXHash", pkgConfig: "libxxhash", package: "libxxhash-dev"),
        library("CYAML", pkgConfig: "yaml-0.1", package: "libyaml-dev"),
        library("CZlib", pkgConfig: "zlib", package: "zlib1g-dev"),
        library("CZstd", pkgConfig: "libzstd", package: "libzstd-dev"),
        .target(name: "CRegularExpression", dependencies: ["CRE2"]),
        .target(name: "CFileSystem"), .target(name: "CSystem"), .target(name: "CConsole"), .target(name: "CTaskHook"),
        preloaded("CFaultClock"), preloaded("CFaultDisk"), preloaded("CSourceAddress"), preloaded("CCallCounts"),
    ])

let base = room(
    "Base",
    [
        module("Core", ["COpenSSL", "CPCRE2", "CRegularExpression"]),
        module("System", ["Core", "CCurl", "CFileSystem", "CSystem"]),
        module(
            "Wire", ["Core", "CISAL", "CLZ4", "CSnappy", "CXXHash", "CZlib", "CZstd"],
            exclude: ["KafkaPrimitives/Schemas"]),
        module("Messages", ["Wire"], exclude: ["KafkaProtocol/Schemas", "KafkaStoredMessages/Schemas"]),
        module("ConfigValues", ["Core"]),
        module("Configuration", ["ConfigValues", "CYAML"]),
        module("Log", ["System", "Messages", "Configuration"]),
        tests("Core", ["TestSupport"]),
        tests("System", ["TestSupport", "SimulatedStorage"]),
        tests("Wire", ["TestSupport"], files: ["KafkaRecords/Golden"]),
        tests(
            "Messages", ["Generator", "TestSupport"],
            files: ["KafkaProtocol/Golden", "KafkaStoredMessages/StoredGolden"]),
        tests("Configuration", ["TestSupport"], files: ["Fixtures"]),
        tests(
            "Log", ["TestSupport", "SimulatedStorage"],
            files: ["LogStorage/Fixtures", "LogStorage/ProducerState/ProducerGolden"]),
    ])

let cluster = room(
    "Cluster",
    [
        module(
            "Metadata", ["Messages", "Configuration"],
            exclude: [
                "BrokerReports/Schemas", "ClientMetrics/Schemas", "ClusterMetadata/Schemas", "Liveness/Schemas",
                "LossReports/Schemas",
            ]),
        module("Raft", ["Core"]),
        module("Controller", ["Metadata"]),
        module("Replication", ["Wire", "Configuration"], exclude: ["Tiering/Schemas"]),
        module("Coordination", ["Metadata"], exclude: ["Shares/Schemas"]),
        module("Schemas", ["Metadata"], exclude: ["SchemaRegistry/Schemas"]),
        module("Inspection", ["Metadata"], exclude: ["Alerts/Schemas", "Schemas"]),
        module("Tables", ["Schemas"], exclude: ["Schemas"]),
        module("Mirroring", ["Replication", "Schemas", "Inspection"], exclude: ["Schemas"]),
        tests("Metadata", ["TestSupport"]),
        tests("Raft"),
        tests("Controller", ["TestSupport"], files: ["Golden"]),
        tests("Replication"),
        tests("Coordination", ["TestSupport", "Simulation"]),
        tests("Schemas"),
        tests("Inspection", ["TestSupport"]),
        tests("Tables"),
        tests("Mirroring"),
    ])

let node = room(
    "Node",
    [
        module("Networking", ["System", "Messages", "Configuration", "CGSSAPI", "CSASL"]),
        module("Replicas", ["Log", "Replication", "Coordination", "Networking"]),
        module("Serving", ["Controller", "Replicas"]),
        module("ControllerNode", ["Raft", "Tables", "Serving"]),
        module("Broker", ["Schemas", "Serving"]),
        module("TableService", ["Tables", "Broker"]),
        tests("Networking", ["Serving", "TestSupport"]),
        tests("Replicas", ["TestSupport", "SimulatedStorage"]),
        tests("Serving"),
        tests("ControllerNode", ["TestSupport", "SimulatedStorage"]),
        tests("Broker", ["Assembly", "TestSupport", "SimulatedStorage", "Fuzz"]),
        tests("TableService", ["TestSupport"]),
    ])

let service = room(
    "Service",
    [
        module("Client", ["Coordination", "Networking"]),
        module("Administration", ["Controller", "Schemas", "Client"]),
        module(
            "API", ["Serving", "Administration", "CConsole"],
            exclude: ["Console/Types", "Console/deno.json", "Console/Site"]),
        module("RecordsAPI", ["Broker", "API"]),
        module("AdministrationAPI", ["Inspection", "Broker", "API"]),
        module("Operations", ["Inspection", "ControllerNode", "TableService", "API"], exclude: ["Inspector/Schemas"]),
        module("MirrorService", ["Mirroring", "Operations"]),
        module("Assembly", ["RecordsAPI", "AdministrationAPI", "MirrorService"]),
        tests("Client", ["Chaos", "TestSupport"]),
        tests("API"),
        tests("RecordsAPI"),
        tests("Operations", ["Mirroring", "SimulatedStorage"]),
        tests("Assembly", ["TestSupport", "Simulation"]),
    ])

let commandLine = room(
    "Program",
    [
        module("Chaos", ["Inspection", "Administration"]),
        module("RecordTools", ["Log", "Schemas", "Client"]),
        module("Commands", ["Assembly", "Chaos", "RecordTools"]),
        program("apus", ["Commands"]),
        tests("Chaos", ["TestSupport", "FaultClockProbe", "FaultDiskProbe"]),
        tests("RecordTools"),
        tests("Commands", files: ["DumpLog/Fixtures"]),
    ])

let tools = room(
    "Tools",
    [
        module("Generator"),
        program("generate-messages", ["Generator"]),
        module("TestSupport", ["Wire"]),
        module("SimulatedStorage", ["System"]),
        module("Simulation", ["Assembly", "Chaos", "SimulatedStorage", "CTaskHook"]),
        program("apus-simulate", ["Simulation"]),
        module("Fuzz", ["Chaos", "Generator"]),
        program("apus-fuzz", ["Fuzz"]),
        module("InputReaders", ["Log", "Coordination", "Tables", "Networking", "SimulatedStorage"]),
        program("apus-fuzz-inputs", ["InputReaders"]),
        .executableTarget(name: "FaultClockProbe"),
        .executableTarget(name: "FaultDiskProbe"),
        tests("Generator", ["generate-messages", "TestSupport"]),
        tests("Simulation", ["TestSupport"]),
        tests("InputReaders", files: ["Corpus"]),
    ])

let targets = cLibraries + base + cluster + node + service + commandLine + tools

let products: [Product] = [
    .executable(name: "apus", targets: ["apus"]),
    // Tests load these into other processes. No program links them.
    .library(name: "apus-source-address", type: .dynamic, targets: ["CSourceAddress"]),
    .library(name: "apus-fault-clock", type: .dynamic, targets: ["CFaultClock"]),
    .library(name: "apus-fault-disk", type: .dynamic, targets: ["CFaultDisk"]),
    .library(name: "apus-call-counts", type: .dynamic, targets: ["CCallCounts"]),
]

/// The targets with these names, and all their dependencies.
func closure(of names: Set<String>, in targets: [Target]) -> [Target] {
    let chosen = targets.filter { names.contains($0.name) }
    var needed = names
    for case .byNameItem(let name, _) in chosen.flatMap(\.dependencies) { needed.insert(name) }
    return needed == names ? chosen : closure(of: needed, in: targets)
}

// The package manager rebuilds a target only after changes in its direct dependencies.
for target in targets {
    let all = closure(of: [target.name], in: targets).map(\.name)
    target.dependencies = named(all.filter { $0 != target.name })
}

let package =
    if let unit = Context.environment["APUS_UNIT"] {
        // `make unit TARGET=Raft` builds only one module and its tests.
        Package(name: "apus", targets: closure(of: [unit, "\(unit)Tests"], in: targets))
    } else {
        Package(name: "apus", products: products, targets: targets)
    }
