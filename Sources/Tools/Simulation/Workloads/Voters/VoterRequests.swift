import Administration
import Assembly
import Client
import Configuration
import ControllerNode
import Core
import Messages
import Raft

/// The requests with which an operator changes the voters, with right and with wrong arguments.
struct VoterRequests {
    let cluster: SimulatedCluster
    let requests: RandomRequests

    func upgrade(_ admin: AdminClient) {
        admin.upgrade("kraft.version", to: 1, self.requests.start("upgrading kraft.version"))
    }

    func add(_ key: ReplicaKey, _ admin: AdminClient) {
        self.add(key, at: self.cluster.controllerAddress(of: key.id), admin, "adding voter \(key)")
    }

    /// Asks to add a running node with a wrong endpoint or directory id. A plain broker has no right endpoint.
    func addWrongly(_ admin: AdminClient) {
        let voters = self.cluster.activeController?.node?.quorum.voters
        let observers = self.cluster.running.filter { voters?.contains($0.id) != true }
        guard let node = observers.randomElement(using: &self.requests.random), var key = node.node?.quorum.replica,
            let other = self.cluster.shape.controllers.filter({ $0.id != node.id })
                .randomElement(using: &self.requests.random)
        else { return }
        var address = self.cluster.controllerAddress(of: node.id)
        switch Int.random(in: 0..<4, using: &self.requests.random) {
        case 0: key.directoryID = .random(using: &self.requests.random)
        case 1: address = self.cluster.controllerAddress(of: other.id)
        default: address = HostPort(host: address.host, port: ClusterShape.clientPort)
        }
        self.add(key, at: address, admin, "wrongly adding \(key) at \(address)")
    }

    func remove(_ key: ReplicaKey, _ admin: AdminClient) {
        var request = RemoveRaftVoterRequest()
        request.clusterId = nil
        request.voterId = key.id
        request.voterDirectoryId = key.directoryID
        admin.ask(request, self.requests.start("removing voter \(key)")) { $0.errorCode }
    }

    private func add(_ key: ReplicaKey, at address: HostPort, _ admin: AdminClient, _ what: String) {
        var listener = AddRaftVoterRequest.Listener()
        listener.name = "CONTROLLER"
        listener.host = address.host
        listener.port = address.port
        var request = AddRaftVoterRequest()
        request.clusterId = nil
        request.timeoutMs = 3000
        request.listeners = [listener]
        request.voterId = key.id
        request.voterDirectoryId = key.directoryID
        request.ackWhenCommitted = Bool.random(using: &self.requests.random)
        admin.ask(request, self.requests.start(what)) { $0.errorCode }
    }
}
