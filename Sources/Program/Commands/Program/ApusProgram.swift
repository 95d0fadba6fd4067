package import Configuration
import Core
import FoundationEssentials
import Glibc

/// The program `apus`.
package enum ApusProgram {
    /// The version that `apus --version` shows.
    package static let version = ApusVersion.current

    /// All commands by task, in the order of the help.
    private static var tasks: KeyValuePairs<String, [Command]> {
        [
            "run nodes": [
                ServerCommand.command, DevCommand.command, ClusterCommand.command, StorageCommand.command,
                SettingsCommand.command, HealthCommand.command, KubernetesCommand.command,
            ],
            "connect to a cluster": [ContextCommand.command, LoginCommand.login, LoginCommand.logout],
            "work with topics and records": [
                TopicsCommand.command, ConfigsCommand.command, ProduceCommand.command, ConsumeCommand.command,
                GroupsCommand.command, TransactionsCommand.command, SchemasCommand.command, TablesCommand.command,
            ],
            "watch a cluster": [
                TopCommand.command, InspectCommand.command, ReportCommand.command, AlertsCommand.command,
                UsageCommand.command,
            ],
            "control access and load": [
                AclsCommand.command, RolesCommand.command, UsersCommand.command, TokensCommand.command,
                QuotasCommand.command, ThroughputCommand.command,
            ],
            "copy data and definitions": [
                MirrorCommand.command, ConnectorsCommand.command, ConnectCommand.command, ApplyCommand.command,
                ExportCommand.command,
            ],
            "scale and maintain a cluster": [
                BrokersCommand.command, BalancerCommand.command, ReassignCommand.command, LeadersCommand.command,
                LogDirsCommand.command, ZonesCommand.command, QuorumCommand.command, FeaturesCommand.command,
                CloudCommand.command, DumpLogCommand.command,
            ],
            "see a demo": [
                DemoCommand.command, ZoneDemoCommand.command, CloudDemoCommand.command, MirrorDemoCommand.command,
                TableDemoCommand.command, SecureDemoCommand.command,
            ],
            "measure and test": [PerfCommand.command, ChaosCommand.command, SimulateCommand.command],
            "set up your shell": [CompletionCommand.command, ManualCommand.command],
        ]
    }

    package static var declaration: CommandDeclaration {
        let commands: [CommandDeclaration] = self.tasks.flatMap { task, commands in
            commands.map { command in
                var declaration = command.declaration
                declaration.task = task
                return declaration
            }
        }
        return CommandDeclaration(
            "apus", "A replicated log broker that speaks the Kafka protocol.",
            discussion: """
                To try it, run 'apus dev' for one node or 'apus cluster up' for three. For 'apus server', format each \
                node once with 'apus storage format'. Its configuration is a server.properties file with the configs \
                of Apache Kafka.
                """,
            options: [.flag("--version", "Show the version.")], commands: commands,
            examples: [
                "apus storage random-uuid",
                "apus storage format -t CLUSTER_ID -c cluster-configs/single-node/server.properties",
            ])
    }

    /// Runs the program with `arguments`, which do not include its name.
    ///
    /// Returns the exit status: 0 for success, 1 for a failure, 2 for invalid arguments.
    package static func run(_ arguments: [String], terminal: Terminal = .standard) -> Int32 {
        do {
            let parser = CommandParser(self.declaration, counterparts: KafkaTools.counterparts)
            switch try parser.parse(SimulateCommand.passingOptionsOn(arguments)) {
            case .show(let text):
                terminal.write(text)
                return 0
            case .run(let parsed):
                return try self.run(parsed, terminal)
            }
        } catch let error as CommandLineError {
            terminal.complain(error.message)
            return 2
        } catch let failure as CommandFailure {
            for line in failure.lines { terminal.complain(line) }
            return 1
        } catch let error as CocoaError {
            let code = (error.underlying as? POSIXError)?.code.rawValue
            let cause = code.map { String(cString: strerror($0)) } ?? "it is not a readable text file"
            terminal.complain("cannot use \(error.filePath ?? "a file"): \(cause)")
            return 1
        } catch {
            terminal.complain("\(error)")
            return 1
        }
    }

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        guard !parsed.path.isEmpty else {
            // The parser accepts arguments without a command only if there is --version.
            terminal.line("apus \(self.version)" + (ApusVersion.isOptimized ? "" : " (not optimized)"))
            return 0
        }
        return try Command.run(parsed.path[...], among: self.tasks.flatMap(\.value), parsed, terminal)
    }
}

extension ApusProgram {
    /// Uses the Kerberos configuration that the options for Java specify, unless KRB5_CONFIG specifies another one.
    ///
    /// Call it before other threads exist, because they may read the environment.
    package static func adoptJavaOptions() {
        let options = JavaOption.options { getenv($0).map { String(cString: $0) } }
        guard let file = JavaOption.value(of: "java.security.krb5.conf", in: options) else { return }
        setenv("KRB5_CONFIG", file, 0)
    }
}
