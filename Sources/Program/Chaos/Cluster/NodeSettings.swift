/// Generates the `server.properties` of a scenario's nodes, for Apus and Apache Kafka.
struct NodeSettings {
    var plan: ClusterPlan
    var kind: ClusterKind
    var addresses: LoopbackAddresses
    /// Nil for a cluster without security.
    var security: ClusterSecurity?

    /// The text of one node's file.
    ///
    /// - Parameter store: used only if the topics need one.
    func properties(of node: ClusterPlan.Node, logDirectories: [String], store: String) -> String {
        let voters = self.plan.controllers.map {
            "\($0.id)@\(self.addresses.proxiedHost(of: $0.id)):\(LoopbackAddresses.controllerPort)"
        }
        let security = self.security == nil ? "PLAINTEXT" : "SASL_SSL"
        var lines = [
            "process.roles=\(node.roles.joined(separator: ","))",
            "node.id=\(node.id)",
            "broker.rack=\(node.zone)",
            "controller.quorum.voters=\(voters.joined(separator: ","))",
            "listeners=\(self.listeners(of: node, host: self.addresses.host(of: node.id)))",
            "advertised.listeners=\(self.listeners(of: node, host: self.addresses.proxiedHost(of: node.id)))",
            "listener.security.protocol.map="
                + ["CLIENTS", "INTERNAL", "CONTROLLER"].map { "\($0):\(security)" }.joined(separator: ","),
            "controller.listener.names=CONTROLLER",
            "log.dirs=\(logDirectories.joined(separator: ","))",
        ]
        if self.kind == .kafka { lines += self.defaultsOfApus }
        if node.isBroker { lines.append("inter.broker.listener.name=INTERNAL") }
        if self.plan.hasStore {
            lines += [
                "apus.cloud.store=\(store)", "remote.log.manager.task.interval.ms=250",
                "log.segment.delete.delay.ms=1000",
            ]
        }
        lines += self.security?.properties ?? []
        lines += self.plan.settings.map { "\($0.name)=\($0.value)" }
        return lines.joined(separator: "\n") + "\n"
    }

    private var defaultsOfApus: [String] {
        let replicas = min(self.plan.brokers.count, 3)
        return [
            "default.replication.factor=\(replicas)",
            "min.insync.replicas=\(max(1, replicas - 1))",
            "offsets.topic.replication.factor=\(replicas)",
            "transaction.state.log.replication.factor=\(replicas)",
            "transaction.state.log.min.isr=\(max(1, replicas - 1))",
        ]
    }

    private func listeners(of node: ClusterPlan.Node, host: String) -> String {
        var listeners: [String] = []
        if node.isBroker {
            listeners.append("CLIENTS://\(host):\(LoopbackAddresses.clientPort)")
            listeners.append("INTERNAL://\(host):\(LoopbackAddresses.brokerPort)")
        }
        if node.isController { listeners.append("CONTROLLER://\(host):\(LoopbackAddresses.controllerPort)") }
        return listeners.joined(separator: ",")
    }
}

extension ClusterPlan.Node {
    /// As `process.roles` names them.
    package var roles: [String] {
        (self.isBroker ? ["broker"] : []) + (self.isController ? ["controller"] : [])
    }
}
