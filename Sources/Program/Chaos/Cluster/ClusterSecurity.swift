import Client
import FoundationEssentials
import Glibc
import Metadata
import Networking

/// TLS, SCRAM and ACLs on all listeners of a run's cluster.
///
/// The nodes are super users. The clients of the workload can only write and read topics, also in groups
/// and transactions.
struct ClusterSecurity {
    /// A user and its password, which only exist during the run.
    enum User: String, CaseIterable {
        case node
        case workload

        var password: String { "\(self.rawValue)-password" }
    }

    private static let mechanism = Mechanism.scramSHA512
    private static let module = "org.apache.kafka.common.security.scram.ScramLoginModule"
    private static let nodeLogin =
        #"\#(Self.module) required username="\#(User.node.rawValue)" password="\#(User.node.password)";"#

    /// The key and certificate of all nodes.
    private let identityFile: String
    /// The certificate alone, which nodes and clients trust.
    private let certificateFile: String

    /// Creates a certificate for all addresses of the nodes.
    init(_ addresses: LoopbackAddresses, nodes: [Int], folder: String) throws(ChaosError) {
        self.identityFile = "\(folder)/node.pem"
        self.certificateFile = "\(folder)/node.crt"
        let names = nodes.flatMap { [addresses.host(of: $0), addresses.proxiedHost(of: $0)] }.map { "IP:\($0)" }
        let process: NodeProcess
        do throws(LocalClusterError) {
            process = try NodeProcess.startBound(
                program: "/bin/sh",
                arguments: [
                    "-c", #"openssl "$@" && cat "$0.key" "$0.crt" > "$0.pem""#, "\(folder)/node",
                    "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90",
                    "-subj", "/CN=node", "-addext", "subjectAltName=\(names.joined(separator: ","))",
                    "-keyout", "\(folder)/node.key", "-out", self.certificateFile,
                ],
                logFile: "\(folder)/openssl.log", environment: [:])
        } catch {
            throw ChaosError(.cluster, error.message)
        }
        guard process.waitForExit() == 0 else {
            throw ChaosError(.cluster, "cannot create a certificate; see \(folder)/openssl.log")
        }
    }

    /// The arguments of `storage format` that create the users.
    var formatArguments: [String] {
        User.allCases.flatMap { user in
            ["--add-scram", "\(Self.mechanism.rawValue)=[name=\(user.rawValue),password=\(user.password)]"]
        }
    }

    /// The lines for `server.properties`.
    var properties: [String] {
        let name = Self.mechanism.rawValue
        return [
            "sasl.enabled.mechanisms=\(name)",
            "sasl.mechanism.inter.broker.protocol=\(name)",
            "sasl.mechanism.controller.protocol=\(name)",
            "listener.name.internal.\(name.lowercased()).sasl.jaas.config=\(Self.nodeLogin)",
            "listener.name.controller.\(name.lowercased()).sasl.jaas.config=\(Self.nodeLogin)",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:\(User.node.rawValue)",
            "ssl.keystore.type=PEM",
            "ssl.keystore.location=\(self.identityFile)",
            "ssl.truststore.type=PEM",
            "ssl.truststore.location=\(self.certificateFile)",
        ]
    }

    /// Changes the configuration of a client, so that it authenticates as `user`.
    func secure(_ configuration: inout ClientConfiguration, as user: User) throws(ChaosError) {
        var tls = TLSConfiguration()
        tls.trust = .pemFile(path: self.certificateFile)
        do throws(TLSError) {
            configuration.tls = try TLSContextSource(tls, side: .client)
        } catch {
            throw ChaosError(.client, error.reason)
        }
        configuration.login = ClientLogin(Self.mechanism, user: user.rawValue, password: user.password)
    }

    /// The lines of a client file with the login of the nodes.
    var clientProperties: [String] {
        [
            "security.protocol=SASL_SSL", "sasl.mechanism=\(Self.mechanism.rawValue)",
            "sasl.jaas.config=\(Self.nodeLogin)", "ssl.truststore.type=PEM",
            "ssl.truststore.location=\(self.certificateFile)",
        ]
    }

    /// What the workload may do.
    static var accessControlEntries: [AccessControlEntry] {
        let rights: [(ResourceType, AccessOperation)] = [
            (.topic, .read), (.topic, .write), (.group, .read), (.transactionalID, .write),
        ]
        return rights.map { type, operation in
            AccessControlEntry(
                resourceType: type, resourceName: AccessControlEntry.wildcard, patternType: .literal,
                principal: "User:\(User.workload.rawValue)", host: AccessControlEntry.wildcard, operation: operation,
                permission: .allow)
        }
    }
}
