// swift-tools-version: 6.2
import PackageDescription

// A target may depend only on targets above it in this file. Avoid new dependencies: the state machines in `Cluster` can be
// tested and simulated only because they depend on no I/O. `docs/architecture.md` describes the directories of `Sources`.

/// `APUS_DEBUG=1` builds for a debugger, or for lines in a backtrace.
let isDebuggable = Context.environment["APUS_DEBUG"] != nil

/// These make a clean build much shorter.
let shortBuild: [SwiftSetting] = [
    // Each target is compiled in one piece. With `-num-threads`, the compiler still writes the object file that the package
    // manager expects for each source file.
    .unsafeFlags([
        "-Xfrontend", "-gnone", "-whole-module-optimization", "-disable-batch-mode", "-no-emit-module-separately-wmo",
        "-num-threads", "1", "-Xfrontend", "-enable-single-module-llvm-emission", "-Xfrontend", "-disable-llvm-verify",
        // The compiler would record what it needs to skip unchanged files, which it cannot do here. The second flag
        // saves the hash by which a module with unchanged code avoids code generation.
        "-Xfrontend", "-disable-incremental-imports", "-Xfrontend", "-disable-incremental-llvm-codegen",
    ]),
    .unsafeFlags(
        [
            "-index-ignore-system-modules", "-Xfrontend", "-sil-verify-none",
            // This pass only optimizes, and takes a twentieth of the compiler's time.
            "-Xllvm", "-sil-disable-pass=mandatory-redundant-load-elimination",
        ], .when(configuration: .debug)),
    // Without the optimizer, each variable would get a copy on the stack that only a debugger reads.
    .unsafeFlags(["-Xfrontend", "-disable-debugger-shadow-copies"]),
]

let settings: [SwiftSetting] =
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

// The optimizer takes most of the time of a release build, so a target gets as much of it as its work needs.

/// Fully optimized: these handle every record or request of a Kafka client, or every byte that the API sends.
let hot: Set = [
    "TableRows",
    "ApusCore", "ByteSlices", "FileSystem", "EventLoop", "Telemetry", "KafkaPrimitives", "KafkaRecords", "LogStorage",
    "Replication", "PageCaching", "Networking", "RequestChannels", "Replicas", "Serving", "Broker", "ManagementAPI",
    "KafkaProtocol", "Quotas", "Shares", "CoordinatorRuntime", "Parquet",
]

/// Not optimized, which takes a fifth of the time: these run at a start, for a command, or a few times a second.
let cold: Set = [
    "TableAPI",
    "Alerts", "Applying", "Balancer", "Chaos", "ClientFiles", "CommandLineArguments", "Commands", "Configuration",
    "Connectors", "TableKeeping", "Tables",
    "Console", "Elasticity", "FaultTruth", "History", "Inspection", "InspectionAPI", "Inspector", "JavaPatterns",
    "KafkaAdmin", "LocalCluster", "MirrorAPI", "NodeAssembly", "NodeConfigs", "QuorumRecovery", "RegistryClient",
    "Rollout", "Scaling", "SecurityConfigs", "ServiceAssembly", "SignOn", "StorageFormat", "StoreAdministration",
    "StoreKeeping", "ThroughputAPI", "TimeZones", "YAML", "ConnectAPI", "ConnectClient",
]

/// All other targets are optimized for size, and without the slowest pass for loops. That saves a fifth of the time.
let moderateOptimization = ["-Osize", "-Xllvm", "-sil-disable-pass=loop-invariant-code-motion"]

/// A debug build optimizes what reads and writes every field of a message, and is a second longer for it.
/// Assertions remain.
let optimizedInDebug: Set = isDebuggable ? [] : ["KafkaPrimitives"]

func optimization(of name: String) -> [SwiftSetting] {
    // Specializing generic functions for callers in other modules saves 6 % of the processor time of a broker.
    let optimized = ["-cross-module-optimization"] + (hot.contains(name) ? [] : moderateOptimization)
    let flags = cold.contains(name) ? ["-Onone", "-assert-config", "Release"] : optimized
    let debugFlags = optimizedInDebug.contains(name) ? moderateOptimization + ["-assert-config", "Debug"] : []
    return [
        .unsafeFlags(flags, .when(configuration: .release)), .unsafeFlags(debugFlags, .when(configuration: .debug)),
    ]
}

func target(_ name: String, _ dependencies: [String] = [], exclude: [String] = []) -> Target {
    .target(
        name: name, dependencies: dependencies.map { .byName(name: $0) }, exclude: ["README.md"] + exclude,
        swiftSettings: settings + optimization(of: name))
}

func program(_ name: String, _ dependencies: [String]) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies.map { .byName(name: $0) }, exclude: ["README.md"],
        swiftSettings: settings + optimization(of: name))
}

/// A C target that Swift targets import.
func shim(_ name: String, _ dependencies: [String] = []) -> Target {
    .target(name: name, dependencies: dependencies.map { .byName(name: $0) }, exclude: ["README.md"])
}

/// A C library that chaos tests load into other processes with LD_PRELOAD. The linker settings keep it from loading the
/// Swift runtime there.
func preloaded(_ name: String) -> Target {
    .target(
        name: name, exclude: ["README.md"], linkerSettings: [.unsafeFlags(["-nostartfiles", "-static-stdlib"])])
}

/// - Parameter pkgConfig: nil if the compiler finds the library without flags.
func library(_ name: String, pkgConfig: String? = nil, package: String) -> Target {
    .systemLibrary(name: name, pkgConfig: pkgConfig, providers: [.apt([package])])
}

func tests(_ name: String, _ dependencies: [String] = [], resources: [Resource] = []) -> Target {
    .testTarget(
        name: "\(name)Tests", dependencies: ([name] + dependencies).map { .byName(name: $0) }, resources: resources,
        swiftSettings: settings)
}

/// A benchmark of one component.
func benchmark(_ name: String, in folder: String, _ dependencies: [String]) -> Target {
    let target = program(name, dependencies)
    target.path = "Benchmarks/\(folder)"
    return target
}

/// Targets in `Sources/NAME`, with their tests in `Tests/NAME`.
func room(_ name: String, _ targets: [Target]) -> [Target] {
    for target in targets { target.path = "\(target.isTest ? "Tests" : "Sources")/\(name)/\(target.name)" }
    return targets
}

let targets: [Target] =
    [target("ApusCore")] + room("Proof", [target("TestSupport")])
    + room(
        "System",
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
            library("CYAML", pkgConfig: "yaml-0.1", package: "libyaml-dev"),
            library("CZlib", pkgConfig: "zlib", package: "zlib1g-dev"),
            library("CZstd", pkgConfig: "libzstd", package: "libzstd-dev"),
            shim("CFileSystem"),
            shim("CRegularExpression", ["CRE2"]),
            shim("CSystem"),
            target("ByteSlices"),
            target("FileSystem", ["ByteSlices", "CFileSystem", "CSystem"]),
            target("EventLoop", ["ApusCore", "CSystem"]),
            target("Telemetry", ["ApusCore"]),
            target("CommandLineArguments", ["ApusCore"]),
            target("RegularExpressions", ["CPCRE2", "CRegularExpression"]),
            target("JavaPatterns", ["CPCRE2"]),
            target("ObjectStore", ["ApusCore", "ByteSlices", "EventLoop", "FileSystem"]),
            target("WebClient", ["ApusCore", "ByteSlices", "CCurl", "EventLoop"]),
            target("Digests", ["ByteSlices", "COpenSSL", "ApusCore"]),
            target("S3Store", ["ApusCore", "ByteSlices", "Digests", "EventLoop", "ObjectStore", "WebClient"]),
        ])
    + room(
        "Formats",
        [
            target("MessageSchema"),
            program("generate-messages", ["MessageSchema"]),
            target("KafkaPrimitives", ["ApusCore", "ByteSlices"], exclude: ["Schemas"]),
            target("Protobuf", ["KafkaPrimitives"]),
            target("SchemaLanguage", ["ApusCore", "KafkaPrimitives", "RegularExpressions"]),
            target("AvroFormat", ["ApusCore", "KafkaPrimitives", "SchemaLanguage"]),
            target("ProtobufFormat", ["ApusCore", "KafkaPrimitives", "SchemaLanguage", "Protobuf"]),
            target("JSONSchemaFormat", ["ApusCore", "KafkaPrimitives", "SchemaLanguage", "RegularExpressions"]),
            target(
                "SchemaFormats",
                ["ApusCore", "AvroFormat", "JSONSchemaFormat", "KafkaPrimitives", "ProtobufFormat", "SchemaLanguage"]),
            target("KafkaProtocol", ["ApusCore", "KafkaPrimitives"], exclude: ["Schemas"]),
            target("KafkaStoredMessages", ["ApusCore", "KafkaPrimitives"], exclude: ["Schemas"]),
            target("MessageSchemaTestSupport", ["ApusCore", "KafkaPrimitives", "MessageSchema", "TestSupport"]),
            target("YAML", ["CYAML"]),
            target("TimeZones", ["ApusCore"]),
            target("ConfigValues", ["ApusCore", "JavaPatterns", "TimeZones"]),
            target("Configuration", ["ApusCore", "ConfigValues", "JavaPatterns"]),
            target("KafkaRecords", ["ApusCore", "KafkaPrimitives", "CISAL", "CLZ4", "CSnappy", "CZlib", "CZstd"]),
            target("Parquet", ["ApusCore", "CZstd", "KafkaPrimitives", "KafkaRecords"]),
            target("StoredObjects", ["ApusCore", "KafkaPrimitives", "KafkaRecords"]),
            target("Iceberg", ["ApusCore", "KafkaPrimitives", "KafkaRecords", "Parquet"]),
            target(
                "TableRows",
                [
                    "ApusCore", "AvroFormat", "Digests", "JSONSchemaFormat", "KafkaPrimitives", "KafkaRecords",
                    "Parquet", "Protobuf", "ProtobufFormat", "SchemaFormats", "SchemaLanguage",
                ]),
        ])
    + room(
        "Storage",
        [
            target(
                "LogStorage",
                [
                    "ApusCore", "CSystem", "FileSystem", "KafkaPrimitives", "KafkaRecords", "KafkaStoredMessages",
                    "StoredObjects",
                ]),
            target(
                "StorageFormat",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaStoredMessages", "Configuration", "FileSystem", "KafkaRecords",
                    "LogStorage",
                ]),
        ])
    + room(
        "Cluster",
        [
            target("StateMachine", ["ApusCore", "KafkaPrimitives"]),
            target("Raft", ["ApusCore"]),
            target("Authorization", ["ApusCore"]),
            target("AccessRequests", ["Authorization", "KafkaProtocol"]),
            target(
                "ClusterMetadata", ["ApusCore", "Authorization", "KafkaPrimitives", "KafkaStoredMessages"],
                exclude: ["Schemas"]),
            target("Quotas", ["ApusCore", "ClusterMetadata"]),
            target("Lag", ["ApusCore", "KafkaPrimitives", "KafkaRecords"]),
            target("BrokerReports", ["ApusCore", "ClusterMetadata", "KafkaPrimitives", "Lag"], exclude: ["Schemas"]),
            target(
                "ClientMetrics",
                ["ApusCore", "Configuration", "KafkaPrimitives", "KafkaRecords", "Protobuf"], exclude: ["Schemas"]),
            target("Liveness", ["ApusCore", "ClusterMetadata", "KafkaPrimitives"], exclude: ["Schemas"]),
            target(
                "LossReports",
                ["ApusCore", "ClusterMetadata", "KafkaPrimitives"], exclude: ["Schemas"]),
            target(
                "Controller",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "StateMachine",
                    "Authorization", "ClusterMetadata", "Liveness", "Quotas", "LossReports", "AccessRequests",
                ]),
            target("Balancing", ["ApusCore", "ClusterMetadata", "Configuration", "KafkaProtocol"]),
            target("Replication", ["ApusCore"]),
            target(
                "Groups",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "StateMachine",
                    "ClusterMetadata",
                ]),
            target("Transactions", ["ApusCore", "KafkaPrimitives", "KafkaStoredMessages", "StateMachine"]),
            target(
                "Shares",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "StateMachine",
                    "ClusterMetadata",
                ], exclude: ["Schemas"]),
            target(
                "Tiering", ["ApusCore", "Configuration", "Replication", "StoredObjects", "KafkaPrimitives"],
                exclude: ["Schemas"]),
            target("Metering", ["ApusCore"]),
            target("Rollout", ["ApusCore"]),
            target("Throughput", ["ApusCore", "Configuration", "KafkaPrimitives", "TimeZones"]),
            target("WriteAhead", ["ApusCore"]),
            target(
                "Tables",
                ["ApusCore", "ClusterMetadata", "Iceberg", "KafkaPrimitives", "Parquet", "StateMachine", "TableRows"],
                exclude: ["Schemas"]),
            target("Translation", ["ApusCore", "Tables"]),
            target("PageCaching", ["ApusCore"]),
            target(
                "SchemaRegistry",
                [
                    "ApusCore", "ClusterMetadata", "KafkaPrimitives", "SchemaLanguage",
                    "StateMachine",
                ], exclude: ["Schemas"]),
            target(
                "Inspection", ["ApusCore", "Authorization", "ClusterMetadata", "TimeZones", "Liveness"],
                exclude: ["Schemas"]),
            target("Connectors", ["ApusCore", "Inspection"]),
            target(
                "Mirroring",
                [
                    "SchemaFormats", "SchemaRegistry", "ApusCore", "ClusterMetadata", "Configuration", "Inspection",
                    "KafkaPrimitives", "KafkaRecords", "Replication", "Authorization", "KafkaProtocol",
                ], exclude: ["Schemas"]),
            target(
                "Alerts", ["ApusCore", "ClusterMetadata", "Inspection", "KafkaPrimitives", "StateMachine", "Lag"],
                exclude: ["Schemas"]),
        ])
    + room(
        "Node",
        [
            target("CoordinatorRuntime", ["ApusCore", "EventLoop", "StateMachine"]),
            target("SASL", ["ApusCore", "CGSSAPI", "COpenSSL", "CSASL"]),
            target(
                "Networking",
                ["ApusCore", "COpenSSL", "CSystem", "EventLoop", "KafkaPrimitives", "SASL"]),
            target(
                "RequestChannels", ["ApusCore", "EventLoop", "KafkaPrimitives", "KafkaProtocol", "Networking", "SASL"]),
            target(
                "Quorum",
                [
                    "ApusCore", "FileSystem", "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "KafkaRecords",
                    "Raft", "LogStorage", "ClusterMetadata",
                ]),
            target(
                "Replicas",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "Configuration", "FileSystem", "Telemetry",
                    "EventLoop", "KafkaRecords", "LogStorage", "ClusterMetadata", "Quotas", "Networking", "SASL",
                    "StateMachine", "Replication", "Transactions", "RequestChannels", "Lag", "StoredObjects", "Tiering",
                    "WriteAhead", "PageCaching",
                ]),
            target(
                "RemoteTier",
                [
                    "ApusCore", "ClusterMetadata", "Configuration", "EventLoop", "KafkaPrimitives", "KafkaProtocol",
                    "LogStorage", "ObjectStore", "Replicas", "RequestChannels", "StoredObjects", "Telemetry", "Tiering",
                    "Replication",
                ]),
            target(
                "WriteAheadLog",
                [
                    "ApusCore", "ClusterMetadata", "Configuration", "EventLoop", "FileSystem", "KafkaPrimitives",
                    "KafkaProtocol", "LogStorage", "ObjectStore", "RemoteTier", "Replicas", "RequestChannels",
                    "StoredObjects", "Telemetry", "Tiering", "WriteAhead",
                ]),
            target(
                "ColdReads",
                [
                    "ApusCore", "Configuration", "EventLoop", "KafkaPrimitives", "KafkaRecords", "LogStorage",
                    "ObjectStore", "Replicas", "Replication", "StoredObjects", "Telemetry", "Tiering",
                ]),
            target(
                "Serving",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "Configuration", "EventLoop", "FileSystem",
                    "KafkaPrimitives", "KafkaProtocol", "KafkaRecords", "KafkaStoredMessages", "LogStorage",
                    "Networking", "Quotas", "RegularExpressions", "Replicas", "Replication", "RequestChannels", "SASL",
                    "Telemetry", "ObjectStore", "AccessRequests",
                ]),
            target(
                "SecurityConfigs",
                [
                    "ApusCore", "Configuration", "EventLoop", "KafkaPrimitives", "Networking", "SASL", "Telemetry",
                    "WebClient",
                ]),
            target("SignOn", ["ApusCore", "Configuration", "EventLoop", "KafkaPrimitives", "SASL", "WebClient"]),
            target(
                "Logins",
                [
                    "ApusCore", "Authorization", "SecurityConfigs", "ClusterMetadata", "Configuration", "EventLoop",
                    "KafkaPrimitives", "KafkaProtocol", "Networking", "Quotas", "SASL", "Serving", "Telemetry",
                    "AccessRequests", "SignOn",
                ]),
            target(
                "NodeConfigs",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "Configuration", "Controller", "EventLoop",
                    "KafkaPrimitives", "KafkaProtocol", "Logins", "Serving", "Telemetry",
                ]),
            target(
                "ControllerRole",
                [
                    "Iceberg",
                    "ApusCore", "Authorization", "ClusterMetadata", "Configuration", "Controller", "CoordinatorRuntime",
                    "EventLoop", "FileSystem", "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "LogStorage",
                    "Logins", "Networking", "Quorum", "Quotas", "Raft", "Replicas", "RequestChannels", "SASL",
                    "Serving", "StateMachine", "StorageFormat", "Telemetry", "Liveness", "LossReports",
                    "AccessRequests", "NodeConfigs",
                ]),
            target(
                "SchemaCatalog",
                [
                    "ApusCore", "AvroFormat", "Digests", "JSONSchemaFormat", "KafkaPrimitives", "KafkaRecords",
                    "ProtobufFormat", "SchemaFormats", "SchemaLanguage", "SchemaRegistry",
                ]),
            target(
                "Coordinators",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "Configuration", "Controller", "CoordinatorRuntime",
                    "EventLoop", "FileSystem", "Groups", "KafkaPrimitives", "KafkaProtocol", "KafkaRecords",
                    "LogStorage", "Networking", "RegularExpressions", "Replicas", "Replication", "RequestChannels",
                    "SASL", "Serving", "StateMachine", "Telemetry", "Transactions", "Lag", "Shares", "SchemaRegistry",
                ]),
            target(
                "Broker",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "Configuration", "FileSystem", "Telemetry",
                    "EventLoop", "KafkaRecords", "LogStorage", "ClusterMetadata", "Networking", "Controller",
                    "StateMachine", "Replication", "Replicas", "Transactions", "Authorization", "Coordinators",
                    "RequestChannels", "Serving", "Metering", "Throughput", "ColdReads", "RemoteTier", "WriteAheadLog",
                    "PageCaching", "Shares", "SchemaCatalog", "SchemaFormats", "SchemaLanguage", "SchemaRegistry",
                    "NodeConfigs",
                ]),
            target(
                "Balancer",
                [
                    "ApusCore", "Balancing", "ClusterMetadata", "Configuration", "EventLoop", "KafkaProtocol",
                    "RequestChannels", "Serving", "Telemetry",
                ]),
            target(
                "Failover",
                [
                    "ApusCore", "Broker", "ClusterMetadata", "Configuration", "EventLoop", "KafkaPrimitives",
                    "KafkaProtocol", "Liveness", "LogStorage", "Networking", "ObjectStore", "Replicas",
                    "RequestChannels", "Serving", "StoredObjects", "Telemetry",
                ]),
            target(
                "ClientTelemetry",
                [
                    "ApusCore", "Authorization", "ClientMetrics", "ClusterMetadata", "Configuration",
                    "EventLoop", "KafkaPrimitives", "KafkaProtocol", "KafkaRecords", "Networking", "Serving",
                    "Telemetry",
                ]),
            target(
                "Reporting",
                [
                    "ApusCore", "Authorization", "Broker", "BrokerReports", "ClusterMetadata", "Coordinators",
                    "EventLoop", "Groups", "KafkaPrimitives", "Lag", "Networking", "Replicas", "Serving", "LogStorage",
                    "LossReports", "Configuration", "Telemetry", "ClientMetrics", "ClientTelemetry", "Shares",
                ]),
            target(
                "StoreKeeping",
                [
                    "ApusCore", "BrokerReports", "ClusterMetadata", "Configuration", "Coordinators", "EventLoop",
                    "Groups", "KafkaPrimitives", "KafkaStoredMessages", "LogStorage", "ObjectStore", "Replicas",
                    "Serving", "StateMachine", "StoredObjects", "Telemetry", "ColdReads", "RemoteTier", "Shares",
                    "SchemaRegistry",
                ]),
            target(
                "TableKeeping",
                [
                    "ApusCore", "ClusterMetadata", "Configuration", "Coordinators", "EventLoop", "Iceberg",
                    "KafkaPrimitives", "KafkaProtocol", "ObjectStore", "RemoteTier", "Replicas", "Replication",
                    "Serving", "StateMachine", "TableRows", "Tables", "Telemetry",
                ]),
            target(
                "TableWriting",
                [
                    "ApusCore", "ClusterMetadata", "ColdReads", "Configuration", "Coordinators", "EventLoop", "Iceberg",
                    "KafkaPrimitives", "KafkaRecords", "LogStorage", "ObjectStore", "Parquet", "RemoteTier", "Replicas",
                    "Replication", "SchemaCatalog", "SchemaFormats", "SchemaLanguage", "SchemaRegistry", "Serving",
                    "TableKeeping", "TableRows", "Tables", "Telemetry", "Translation",
                ]),
            target(
                "NodeAssembly",
                [
                    "Balancer", "ApusCore", "Broker", "ClusterMetadata", "Configuration", "Controller",
                    "ControllerRole", "Coordinators", "EventLoop", "FileSystem", "KafkaPrimitives", "KafkaProtocol",
                    "LogStorage", "Logins", "Networking", "Quotas", "Replicas", "Replication", "RequestChannels",
                    "Serving", "Telemetry", "ObjectStore", "S3Store", "Reporting", "StoredObjects", "StoreKeeping",
                    "RemoteTier", "Failover", "LossReports", "ClientTelemetry", "ColdReads", "NodeConfigs",
                    "TableKeeping", "TableWriting", "SASL", "Shares",
                ]),
            target("Monitoring", ["ApusCore", "Configuration", "EventLoop", "Telemetry", "Networking"]),
        ])
    + room(
        "Client",
        [
            target(
                "KafkaClient",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "EventLoop", "KafkaRecords",
                    "KafkaStoredMessages", "Networking", "SASL", "RequestChannels", "Shares",
                ]),
            target(
                "KafkaAdmin",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "Configuration", "EventLoop", "KafkaClient",
                    "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "Lag", "Networking", "SASL", "Shares",
                ]),
        ])
    + room(
        "Service",
        [
            shim("CConsole"),
            target("Console", ["CConsole"], exclude: ["Site", "Types", "deno.json"]),
            target(
                "Scaling",
                [
                    "ApusCore", "Balancing", "ClusterMetadata", "Configuration", "KafkaAdmin", "KafkaClient",
                    "KafkaProtocol",
                ]),
            target(
                "ManagementAPI",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "KafkaAdmin", "KafkaClient", "KafkaPrimitives",
                    "Networking",
                    "Serving", "EventLoop", "KafkaProtocol", "RequestChannels",
                ]),
            target("ConnectClient", ["ApusCore", "ByteSlices", "Configuration", "EventLoop", "WebClient"]),
            target(
                "ServiceContext",
                [
                    "ApusCore", "Configuration", "EventLoop", "KafkaClient", "Networking", "RequestChannels",
                    "Serving",
                ]),
            target(
                "Inspector",
                [
                    "Alerts", "ApusCore", "Authorization", "Broker", "BrokerReports", "WebClient", "ClusterMetadata",
                    "Configuration", "Coordinators", "EventLoop", "FileSystem", "Inspection", "KafkaClient",
                    "KafkaPrimitives", "KafkaProtocol", "KafkaRecords", "Lag", "LogStorage", "Networking",
                    "ObjectStore", "Replicas", "Reporting", "SASL", "ServiceContext", "Serving", "StateMachine",
                    "Telemetry", "TimeZones", "Transactions", "RequestChannels", "Liveness", "ConnectClient",
                    "Connectors",
                ], exclude: ["Schemas"]),
            target(
                "Elasticity",
                [
                    "TableKeeping", "Tables",
                    "ApusCore", "Broker", "ByteSlices", "ClusterMetadata", "Configuration", "EventLoop", "FileSystem",
                    "KafkaPrimitives", "Serving", "Telemetry", "Throughput", "TimeZones", "Inspection", "Inspector",
                    "Lag", "Metering", "Replicas",
                ]),
            target(
                "ManagementServer",
                [
                    "ApusCore", "Configuration", "EventLoop", "Logins", "Networking", "SASL", "Serving", "SignOn",
                    "Telemetry", "BrokerReports", "ClusterMetadata", "Digests", "KafkaPrimitives",
                ]),
            target(
                "SchemaAPI",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "Coordinators", "KafkaAdmin", "KafkaClient",
                    "KafkaPrimitives", "KafkaRecords", "ManagementAPI", "ProtobufFormat", "SchemaCatalog",
                    "SchemaFormats", "SchemaLanguage", "SchemaRegistry", "ServiceContext", "Serving", "KafkaProtocol",
                    "AvroFormat",
                ]),
            target(
                "RecordsAPI",
                [
                    "ApusCore", "Authorization", "BrokerReports", "ClusterMetadata", "EventLoop", "JSONSchemaFormat",
                    "KafkaAdmin", "KafkaClient",
                    "KafkaPrimitives", "KafkaProtocol", "KafkaRecords", "Lag", "ManagementAPI", "Networking",
                    "RegularExpressions", "Reporting", "Serving", "ClientMetrics", "ProtobufFormat", "SchemaAPI",
                    "SchemaCatalog", "SchemaFormats", "SchemaLanguage", "SchemaRegistry", "ServiceContext", "Telemetry",
                    "RequestChannels", "Shares",
                ]),
            target(
                "AdministrationAPI",
                [
                    "ApusCore", "Authorization", "Balancing", "BrokerReports", "ClusterMetadata", "Configuration",
                    "Inspection", "KafkaAdmin", "KafkaClient", "KafkaProtocol", "ManagementAPI", "Reporting", "SASL",
                    "Scaling", "Serving", "StorageFormat", "Lag", "LossReports",
                ]),
            target(
                "ThroughputAPI",
                [
                    "ApusCore", "Authorization", "Configuration", "Elasticity", "FileSystem",
                    "KafkaAdmin", "KafkaClient", "ManagementAPI", "Metering", "Serving", "Throughput", "Inspector",
                ]),
            target(
                "InspectionAPI",
                [
                    "Alerts", "ApusCore", "Authorization", "ClusterMetadata", "Configuration", "Inspection",
                    "Inspector", "KafkaAdmin", "KafkaClient", "KafkaProtocol", "ManagementAPI", "Serving",
                ]),
            target(
                "ClientFiles",
                ["ApusCore", "CommandLineArguments", "Configuration", "Networking", "SASL", "SecurityConfigs"]),
            target(
                "RegistryClient",
                [
                    "SchemaFormats", "ApusCore", "CommandLineArguments", "KafkaAdmin", "KafkaClient", "KafkaPrimitives",
                    "SchemaCatalog", "SchemaLanguage", "SchemaRegistry", "KafkaProtocol",
                ]),
            target(
                "Applying",
                [
                    "Alerts", "ApusCore", "Authorization", "ClusterMetadata", "CommandLineArguments", "Configuration",
                    "Inspection", "KafkaAdmin", "KafkaClient", "KafkaPrimitives", "KafkaProtocol", "KafkaRecords",
                    "SASL", "YAML", "Connectors",
                ]),
            target(
                "MirrorService",
                [
                    "SchemaFormats", "SchemaLanguage", "SchemaRegistry", "ApusCore", "Authorization", "ClientFiles",
                    "ClusterMetadata", "Configuration", "EventLoop", "FileSystem", "Inspection", "Inspector",
                    "KafkaAdmin", "KafkaClient", "KafkaPrimitives", "KafkaProtocol", "KafkaRecords", "LogStorage",
                    "Mirroring", "Networking", "RegistryClient", "RegularExpressions", "Replicas", "Replication",
                    "RequestChannels", "SchemaCatalog", "ServiceContext", "Serving", "Telemetry",
                    "CommandLineArguments", "SecurityConfigs", "Digests",
                ]),
            target(
                "ConnectAPI",
                [
                    "Alerts",
                    "ApusCore", "Authorization", "BrokerReports", "ClusterMetadata", "Configuration", "ConnectClient",
                    "Connectors", "Inspection", "Inspector", "KafkaAdmin", "KafkaClient", "Lag", "ManagementAPI",
                    "Networking", "RegularExpressions", "Reporting", "Serving",
                ]),
            target(
                "MirrorAPI",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "KafkaAdmin", "KafkaClient", "ManagementAPI",
                    "MirrorService", "Mirroring", "Networking", "RegularExpressions",
                ]),
            target(
                "TableAPI",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "EventLoop", "Iceberg", "Inspection", "Inspector",
                    "KafkaPrimitives", "ManagementAPI", "ManagementServer", "Networking", "ObjectStore", "Serving",
                    "Broker", "BrokerReports", "TableKeeping", "Tables", "Telemetry",
                ]),
            target(
                "ServiceAssembly",
                [
                    "Configuration", "EventLoop", "NodeAssembly", "ServiceContext", "Serving", "Broker", "Elasticity",
                    "Telemetry", "ApusCore", "Console", "KafkaAdmin", "KafkaClient", "Logins", "ManagementAPI",
                    "ManagementServer", "Networking", "RecordsAPI", "AdministrationAPI", "ThroughputAPI",
                    "ConnectAPI", "ConnectClient", "TableAPI",
                    "Coordinators", "Inspection", "InspectionAPI", "Inspector", "KafkaPrimitives", "ObjectStore",
                    "SchemaAPI", "MirrorAPI", "MirrorService", "KafkaProtocol", "Replicas",
                ]),
            target(
                "StoreAdministration",
                [
                    "Iceberg",
                    "ApusCore", "Authorization", "ClusterMetadata", "Configuration", "EventLoop", "FileSystem",
                    "Groups",
                    "KafkaPrimitives", "KafkaRecords", "KafkaStoredMessages", "LogStorage", "ObjectStore",
                    "StateMachine", "StorageFormat", "StoredObjects", "Liveness", "Shares", "Coordinators", "Replicas",
                ]),
            target(
                "QuorumRecovery",
                [
                    "ApusCore", "ClusterMetadata", "Configuration", "FileSystem", "KafkaPrimitives", "KafkaRecords",
                    "KafkaStoredMessages", "LogStorage", "Quorum", "Raft", "LossReports",
                ]),
        ])
    + room(
        "Proof",
        [
            preloaded("CFaultClock"),
            preloaded("CFaultDisk"),
            preloaded("CSourceAddress"),
            .executableTarget(name: "FaultClockProbe"),
            .executableTarget(name: "FaultDiskProbe"),
            target(
                "KafkaClientTestSupport",
                ["ApusCore", "EventLoop", "KafkaClient", "KafkaPrimitives", "KafkaProtocol", "Networking"]),
            target("KafkaRecordsTestSupport", ["ApusCore", "KafkaPrimitives", "KafkaRecords"]),
            target("History", ["ApusCore"]),
            target("FaultTruth", ["ApusCore", "Inspection"]),
            target("SimulatedStorage", ["ApusCore", "FileSystem", "ByteSlices", "ObjectStore"]),
            shim("CTaskHook"),
            target(
                "Simulation",
                [
                    "Iceberg", "Parquet", "TableKeeping", "Tables",
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "Configuration", "EventLoop",
                    "BrokerReports", "FaultTruth", "Lag", "FileSystem", "SimulatedStorage", "Telemetry", "History",
                    "KafkaRecords", "Raft", "ClusterMetadata", "LogStorage", "Networking", "StorageFormat", "Replicas",
                    "KafkaAdmin", "KafkaClient", "Authorization", "ControllerRole", "NodeAssembly", "RequestChannels",
                    "Serving", "Liveness", "RecordsAPI", "StateMachine", "Groups",
                    "ServiceAssembly", "ObjectStore", "StoredObjects", "Alerts", "Inspection", "Inspector", "TimeZones",
                    "Metering", "Throughput", "Balancing", "Scaling", "RemoteTier", "SASL", "Reporting", "LossReports",
                    "Shares", "Coordinators", "SchemaLanguage", "SchemaRegistry", "RegistryClient",
                    "Mirroring", "CTaskHook", "QuorumRecovery", "Tiering", "Applying", "ConnectClient",
                ]),
            program("apus-simulate", ["ApusCore", "CommandLineArguments", "History", "Simulation"]),
            target("LocalCluster", ["ApusCore", "Configuration", "CSystem"]),
            target(
                "Fuzz",
                ["ApusCore", "KafkaPrimitives", "KafkaProtocol", "KafkaRecords", "LocalCluster", "MessageSchema"]),
            program("apus-fuzz", ["CommandLineArguments", "Fuzz"]),
            target(
                "InputReaders",
                [
                    "ApusCore", "Authorization", "Configuration", "EventLoop", "FileSystem", "Groups",
                    "KafkaPrimitives", "KafkaProtocol", "KafkaRecords", "KafkaStoredMessages", "LogStorage",
                    "Networking", "SASL", "SimulatedStorage", "StateMachine", "StorageFormat", "Transactions",
                    "StoredObjects", "ClientMetrics", "Protobuf", "AvroFormat", "JSONSchemaFormat", "ProtobufFormat",
                    "SchemaCatalog", "SchemaFormats", "SchemaLanguage", "SchemaRegistry", "Iceberg", "Parquet",
                    "TableRows",
                ]),
            program("apus-fuzz-inputs", ["InputReaders", "KafkaPrimitives"]),
            target(
                "Chaos",
                [
                    "Balancing", "Scaling", "ApusCore", "KafkaPrimitives", "CSystem", "YAML", "EventLoop", "History",
                    "KafkaProtocol", "KafkaRecords", "KafkaAdmin", "KafkaClient", "LocalCluster", "Authorization",
                    "Networking", "SASL", "Inspection", "FaultTruth", "Shares",
                ]),
        ])
    + room(
        "Program",
        [
            target(
                "RecordTools",
                [
                    "ApusCore", "CommandLineArguments", "EventLoop", "FileSystem", "Groups", "KafkaClient",
                    "KafkaPrimitives", "KafkaRecords", "KafkaStoredMessages", "LogStorage", "StateMachine", "Shares",
                    "SchemaCatalog", "SchemaFormats", "SchemaLanguage",
                ]),
            target(
                "Commands",
                [
                    "Alerts", "ApusCore", "Authorization", "Balancing", "Chaos", "ClusterMetadata",
                    "CommandLineArguments", "Configuration", "Coordinators", "Elasticity", "EventLoop", "FileSystem",
                    "Groups", "Inspection", "JavaPatterns", "KafkaAdmin", "KafkaClient", "KafkaPrimitives",
                    "KafkaRecords", "KafkaStoredMessages", "Lag", "LocalCluster", "ManagementAPI", "Metering",
                    "Monitoring", "Networking", "NodeAssembly", "ObjectStore", "RecordTools", "SASL", "Scaling",
                    "RecordsAPI", "ByteSlices", "Digests", "Rollout", "AdministrationAPI", "Iceberg", "Parquet",
                    "ServiceAssembly", "StateMachine", "StorageFormat", "StoreAdministration", "StoredObjects",
                    "Telemetry", "Throughput", "ThroughputAPI", "QuorumRecovery", "Raft", "LossReports",
                    "KafkaProtocol", "SchemaCatalog", "SchemaFormats", "SchemaLanguage", "SchemaRegistry", "WebClient",
                    "ClientFiles", "RegistryClient", "SecurityConfigs", "Applying", "Connectors",
                ]),
            program("apus", ["Commands"]),
        ])
    + [
        benchmark("planning-benchmark", in: "Planning", ["ApusCore", "Balancing", "ClusterMetadata"]),
        benchmark("access-benchmark", in: "Access", ["ApusCore", "Authorization"]),
        benchmark(
            "transaction-load", in: "Transactions",
            ["ApusCore", "CommandLineArguments", "EventLoop", "KafkaClient", "KafkaPrimitives", "KafkaProtocol"]),
    ]
    + [tests("ApusCore", ["TestSupport"])]
    + room(
        "System",
        [
            tests("EventLoop", ["ApusCore", "CSystem", "TestSupport"]),
            tests("Telemetry", ["ApusCore"]),
            tests("CommandLineArguments"),
            tests("RegularExpressions"),
            tests("FileSystem", ["ByteSlices", "SimulatedStorage", "TestSupport"]),
            tests("ObjectStore", ["ApusCore", "ByteSlices", "EventLoop", "FileSystem", "SimulatedStorage"]),
            tests("WebClient", ["ApusCore", "ByteSlices", "COpenSSL", "EventLoop"]),
            tests("S3Store", ["ApusCore", "ByteSlices", "WebClient", "EventLoop", "ObjectStore"]),
        ])
    + room(
        "Formats",
        [
            tests("KafkaPrimitives", ["ApusCore"]),
            tests("Protobuf", ["KafkaPrimitives"]),
            tests("SchemaLanguage", ["ApusCore"]),
            tests("AvroFormat", ["ApusCore", "KafkaPrimitives", "SchemaLanguage"]),
            tests("ProtobufFormat", ["ApusCore", "KafkaPrimitives", "Protobuf", "SchemaLanguage"]),
            tests("JSONSchemaFormat", ["ApusCore", "KafkaPrimitives", "SchemaLanguage"]),
            tests(
                "TableRows",
                ["ApusCore", "KafkaPrimitives", "KafkaRecords", "Parquet", "SchemaFormats", "SchemaLanguage"]),
            tests("MessageSchema", ["generate-messages", "TestSupport"]),
            tests(
                "KafkaProtocol",
                ["ApusCore", "KafkaPrimitives", "MessageSchema", "MessageSchemaTestSupport", "TestSupport"],
                resources: [.copy("Golden")]),
            tests(
                "KafkaStoredMessages", ["ApusCore", "KafkaPrimitives", "MessageSchema", "MessageSchemaTestSupport"],
                resources: [.copy("Golden")]),
            tests("Configuration", ["ApusCore", "TestSupport"], resources: [.copy("Fixtures")]),
            tests("KafkaRecords", ["ApusCore", "KafkaPrimitives", "TestSupport"], resources: [.copy("Golden")]),
            tests("Parquet", ["ApusCore", "KafkaPrimitives"]),
            tests("TimeZones", ["ApusCore"]),
            tests("StoredObjects", ["ApusCore", "KafkaPrimitives", "KafkaRecords"]),
            tests("Iceberg", ["ApusCore", "KafkaPrimitives", "Parquet"]),
        ])
    + room(
        "Storage",
        [
            tests(
                "LogStorage",
                ["ApusCore", "FileSystem", "SimulatedStorage", "KafkaPrimitives", "KafkaRecords", "TestSupport"],
                resources: [.copy("ProducerState/ProducerGolden"), .copy("Fixtures")]),
            tests(
                "StorageFormat",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaStoredMessages", "Configuration", "FileSystem",
                    "SimulatedStorage", "KafkaRecords", "LogStorage",
                ]),
            .testTarget(
                name: "RemoteLogTests",
                dependencies: [
                    "ApusCore", "FileSystem", "KafkaPrimitives", "KafkaRecords", "LogStorage", "SimulatedStorage",
                    "StoredObjects", "TestSupport",
                ], swiftSettings: settings),
        ])
    + room(
        "Cluster",
        [
            tests("StateMachine"),
            tests("Raft", ["ApusCore"]),
            tests("Authorization", ["ApusCore", "TestSupport"]),
            tests("ClusterMetadata", ["ApusCore", "KafkaPrimitives", "KafkaStoredMessages"]),
            tests("Quotas", ["ApusCore", "ClusterMetadata"]),
            tests(
                "Liveness", ["ApusCore", "ClusterMetadata", "KafkaPrimitives", "KafkaStoredMessages"]),
            tests(
                "LossReports",
                ["ApusCore", "ClusterMetadata", "KafkaPrimitives", "KafkaStoredMessages"]),
            tests(
                "Controller",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "StateMachine",
                    "Authorization", "ClusterMetadata", "Quotas", "TestSupport", "LossReports",
                ],
                resources: [.copy("Golden")]),
            tests(
                "Balancing",
                ["ApusCore", "ClusterMetadata", "Configuration", "KafkaProtocol", "KafkaStoredMessages", "TestSupport"]),
            tests(
                "Mirroring",
                [
                    "ApusCore", "Authorization", "ClusterMetadata", "KafkaPrimitives", "KafkaRecords", "SchemaLanguage",
                    "SchemaRegistry", "KafkaProtocol", "Replication", "Inspection", "KafkaStoredMessages",
                ]),
            tests("Replication", ["ApusCore"]),
            tests(
                "Groups",
                [
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "KafkaStoredMessages", "StateMachine",
                    "ClusterMetadata", "TestSupport", "Simulation",
                ]),
            tests("Transactions", ["ApusCore", "KafkaPrimitives", "StateMachine", "TestSupport"]),
            tests(
                "Shares",
                [
                    "ApusCore", "ClusterMetadata", "KafkaPrimitives", "KafkaStoredMessages",
                    "StateMachine",
                ]),
            tests("ClientMetrics", ["ApusCore", "Configuration", "KafkaPrimitives", "TestSupport"]),
            tests("Metering", ["ApusCore"]),
            tests("Rollout", ["ApusCore", "TestSupport"]),
            tests(
                "SchemaRegistry",
                [
                    "ApusCore", "ClusterMetadata", "KafkaStoredMessages", "SchemaLanguage",
                    "StateMachine", "KafkaPrimitives",
                ]),
            tests("Throughput", ["ApusCore", "Configuration", "KafkaPrimitives", "TimeZones"]),
            tests("WriteAhead", ["ApusCore"]),
            tests(
                "Tables",
                [
                    "ApusCore", "ClusterMetadata", "Iceberg", "KafkaPrimitives", "KafkaStoredMessages", "Parquet",
                    "StateMachine", "TableRows",
                ]),
            tests("Translation", ["ApusCore", "Tables"]),
            tests("PageCaching", ["ApusCore"]),
            tests("BrokerReports", ["ApusCore", "ClusterMetadata", "KafkaPrimitives", "KafkaStoredMessages", "Lag"]),
            tests("Lag", ["ApusCore", "KafkaPrimitives", "KafkaRecords"]),
            tests("Tiering", ["ApusCore", "Configuration", "Replication", "KafkaPrimitives", "StoredObjects"]),
            tests("Connectors", ["ApusCore", "Inspection"]),
            tests("Alerts", ["ApusCore", "Inspection", "KafkaPrimitives", "StateMachine", "TestSupport"]),
            tests("Inspection", ["ApusCore", "Authorization", "ClusterMetadata", "KafkaStoredMessages", "TimeZones"]),
        ])
    + room(
        "Node",
        [
            tests(
                "Quorum",
                [
                    "ApusCore", "FileSystem", "SimulatedStorage", "KafkaPrimitives", "KafkaProtocol",
                    "KafkaStoredMessages", "KafkaRecords", "Raft", "LogStorage", "TestSupport",
                ]),
            tests("CoordinatorRuntime", ["ApusCore", "EventLoop", "StateMachine"]),
            tests("SASL", ["ApusCore"]),
            tests("SignOn", ["ApusCore", "SASL"]),
            tests(
                "TableWriting",
                [
                    "ApusCore", "Iceberg", "KafkaPrimitives", "KafkaRecords", "LogStorage", "Parquet", "SchemaCatalog",
                    "SchemaFormats", "SchemaLanguage", "SchemaRegistry", "TableRows", "Tables", "Translation",
                    "KafkaRecordsTestSupport",
                ]),
            tests(
                "SchemaCatalog",
                ["ApusCore", "ProtobufFormat", "SchemaFormats", "SchemaLanguage", "SchemaRegistry", "KafkaPrimitives"]),
            tests(
                "Networking",
                ["ApusCore", "CSystem", "EventLoop", "KafkaPrimitives", "Quotas", "Serving", "TestSupport"]),
            tests(
                "Replicas",
                [
                    "ApusCore", "EventLoop", "FileSystem", "KafkaPrimitives", "KafkaRecords", "LogStorage",
                    "Replication", "SimulatedStorage", "Telemetry", "ClusterMetadata", "KafkaStoredMessages",
                    "TestSupport",
                ]),
            tests("ColdReads", ["ApusCore", "KafkaPrimitives"]),
            tests(
                "Broker",
                [
                    "Replicas", "StateMachine", "SASL", "ApusCore", "KafkaPrimitives", "KafkaProtocol",
                    "KafkaStoredMessages", "Configuration", "EventLoop", "FileSystem", "SimulatedStorage", "Telemetry",
                    "KafkaRecords", "Raft", "Authorization", "ClusterMetadata", "LogStorage", "Networking",
                    "Replication", "KafkaClient", "StorageFormat", "CSystem", "Fuzz", "Groups", "Transactions",
                    "ControllerRole", "Coordinators", "Logins", "NodeAssembly", "RequestChannels", "Serving",
                    "TestSupport", "Shares", "SecurityConfigs",
                ]),
            tests("Monitoring", ["ApusCore", "Configuration", "Telemetry", "TestSupport"]),
        ])
    + room(
        "Client",
        [
            tests(
                "KafkaClient",
                [
                    "KafkaAdmin",
                    "ApusCore", "KafkaPrimitives", "KafkaProtocol", "EventLoop", "KafkaRecords", "LocalCluster",
                    "SASL", "TestSupport", "KafkaClientTestSupport",
                ]),
            tests("KafkaAdmin", ["ApusCore", "KafkaClient"]),
        ])
    + room(
        "Service",
        [
            tests(
                "Scaling",
                [
                    "ApusCore", "Balancing", "ClusterMetadata", "Configuration", "KafkaAdmin", "KafkaClient",
                    "KafkaClientTestSupport", "KafkaPrimitives", "KafkaProtocol",
                ]),
            tests(
                "Inspector",
                [
                    "ApusCore", "Configuration", "EventLoop", "FileSystem", "Inspection", "Networking", "Serving",
                    "Telemetry", "BrokerReports", "Lag",
                ]),
            .testTarget(
                name: "ReleasedValueTests",
                dependencies: [
                    "Alerts", "ApusCore", "BrokerReports", "ClientMetrics", "ClusterMetadata", "Inspection",
                    "Inspector", "KafkaPrimitives", "Lag", "Liveness", "LossReports", "Mirroring", "SchemaRegistry",
                    "Shares", "Tiering",
                ], swiftSettings: settings),
            tests("Applying", ["ApusCore"]),
            tests("ManagementServer", ["ApusCore", "Logins", "Networking", "SASL", "SignOn"]),
            tests(
                "RecordsAPI", ["ApusCore", "KafkaPrimitives", "KafkaProtocol", "KafkaRecords", "ManagementAPI", "SASL"]),
            tests(
                "ManagementAPI",
                [
                    "ApusCore", "Authorization", "Configuration", "EventLoop", "KafkaAdmin", "KafkaClient", "Serving",
                    "Telemetry",
                ]),
            .testTarget(
                name: "ServiceAssemblyTests",
                dependencies: [
                    "ApusCore", "EventLoop", "KafkaAdmin", "KafkaClient", "KafkaPrimitives", "KafkaProtocol",
                    "Networking", "RecordsAPI", "SASL", "ClusterMetadata", "Iceberg", "Inspection", "S3Store",
                    "TableAPI", "Tables",
                    "KafkaRecords", "Simulation", "TestSupport",
                ], swiftSettings: settings),
            tests(
                "StoreAdministration",
                [
                    "ApusCore", "ClusterMetadata", "Groups", "KafkaPrimitives", "KafkaStoredMessages", "StateMachine",
                    "StoredObjects", "Configuration", "FileSystem", "KafkaRecords", "ObjectStore", "SimulatedStorage",
                    "StorageFormat", "Shares",
                ]),
            tests(
                "QuorumRecovery",
                [
                    "ApusCore", "ClusterMetadata", "Configuration", "FileSystem", "KafkaPrimitives", "KafkaRecords",
                    "KafkaStoredMessages", "LogStorage", "Quorum", "Raft", "SimulatedStorage", "StorageFormat",
                    "LossReports",
                ]),
        ])
    + room(
        "Proof",
        [
            .testTarget(
                name: "CFaultClockTests", dependencies: ["FaultClockProbe", "TestSupport"], swiftSettings: settings),
            .testTarget(
                name: "CFaultDiskTests", dependencies: ["FaultDiskProbe", "TestSupport"], swiftSettings: settings),
            tests("History", ["ApusCore"]),
            tests("FaultTruth", ["ApusCore", "Inspection"]),
            .testTarget(
                name: "StoreScenarioTests",
                dependencies: [
                    "ApusCore", "KafkaPrimitives", "ObjectStore", "Replicas", "SimulatedStorage", "Simulation",
                    "StoredObjects", "NodeAssembly", "KafkaRecords", "Telemetry", "Broker", "ClusterMetadata",
                    "RemoteTier", "TestSupport", "FileSystem",
                ], swiftSettings: settings),
            tests(
                "Simulation",
                [
                    "ApusCore", "CSystem", "EventLoop", "KafkaClient", "KafkaPrimitives", "KafkaProtocol",
                    "KafkaRecords", "Networking", "Configuration", "FileSystem", "SimulatedStorage", "Replicas",
                    "Broker", "ClusterMetadata", "Raft", "History", "ControllerRole", "NodeAssembly", "Serving",
                    "TestSupport", "QuorumRecovery", "StorageFormat", "LogStorage", "KafkaRecordsTestSupport",
                    "KafkaStoredMessages",
                ]),
            tests("LocalCluster"),
            tests("InputReaders", ["KafkaPrimitives", "ApusCore"], resources: [.copy("Corpus")]),
            tests("Chaos", ["ApusCore", "FaultTruth", "Inspection", "TestSupport"]),
        ])
    + room(
        "Program",
        [
            tests("RecordTools", ["ApusCore", "KafkaPrimitives", "KafkaRecords"]),
            tests(
                "Commands", ["ApusCore", "Authorization", "CommandLineArguments", "KafkaAdmin", "KafkaClient", "Lag"],
                resources: [.copy("DumpLog/Fixtures")]),
        ])

// Chaos tests load these into other processes. No program links them.
let products: [Product] = [
    .library(name: "apus-source-address", type: .dynamic, targets: ["CSourceAddress"]),
    .library(name: "apus-fault-clock", type: .dynamic, targets: ["CFaultClock"]),
    .library(name: "apus-fault-disk", type: .dynamic, targets: ["CFaultDisk"]),
]

/// The targets with these names, and all their dependencies.
func closure(of names: Set<String>, in targets: [Target]) -> [Target] {
    var needed = names
    for target in targets.reversed() where needed.contains(target.name) {
        for case .byNameItem(let name, _) in target.dependencies { needed.insert(name) }
    }
    return targets.filter { needed.contains($0.name) }
}

let package =
    if let unit = Context.environment["APUS_UNIT"] {
        // `make unit TARGET=Raft` builds only one target and its tests.
        Package(name: "apus", targets: closure(of: [unit, "\(unit)Tests"], in: targets))
    } else {
        Package(name: "apus", products: products, targets: targets)
    }
