import Client
import Core
import FoundationEssentials

/// The formatted nodes of a cluster, on their own loopback network and behind their proxy.
final class ProxiedCluster {
    let processes: ClusterProcesses
    let proxy: LinkProxy
    /// Nil for a cluster without security.
    let security: ClusterSecurity?
    /// A client file with which commands and mirrors reach the cluster as a super user.
    let clientFile: String
    private let reservation: LoopbackReservation

    static let clientFileName = "client.properties"

    /// - Parameter folder: for the files of the nodes. It is created if it is missing.
    init(_ plan: ClusterPlan, program: ClusterProgram, folder: String) throws(ChaosError) {
        self.reservation = try LoopbackReservation()
        let addresses = self.reservation.addresses
        do {
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        } catch {
            throw ChaosError(.file, "cannot create \(folder): \(FileFailure.reason(error))")
        }
        self.security =
            plan.isSecured ? try ClusterSecurity(addresses, nodes: plan.nodes.map(\.id), folder: folder) : nil
        self.clientFile = "\(folder)/\(Self.clientFileName)"
        self.processes = ClusterProcesses(
            plan: plan, program: program, addresses: addresses, folder: folder, security: self.security)
        let lines = ["bootstrap.servers=\(addresses.bootstrapServers(plan.brokers))"]
        try self.processes.write(
            (lines + (self.security?.clientProperties ?? [])).joined(separator: "\n"), to: self.clientFile)
        var random = SystemRandomNumberGenerator()
        try self.processes.format(clusterID: KafkaUUID.random(using: &random).description)
        self.proxy = try LinkProxy(
            addresses.routes(plan.nodes),
            hosts: Dictionary(uniqueKeysWithValues: plan.nodes.map { (addresses.host(of: $0.id), $0.id) }))
    }

    /// The configuration of a client. The user matters only in a secured cluster.
    func configuration(as user: ClusterSecurity.User) throws(ChaosError) -> ClientConfiguration {
        var configuration: ClientConfiguration
        do throws(ClientError) {
            let servers = self.processes.addresses.bootstrapServers(self.processes.plan.brokers)
            configuration = ClientConfiguration(bootstrapServers: try BootstrapServer.list(servers))
        } catch {
            throw ChaosError(.client, error.message)
        }
        configuration.clientID = "chaos"
        try self.security?.secure(&configuration, as: user)
        return configuration
    }

    func stop() {
        self.proxy.stop()
        self.processes.killAll()
    }
}
