import API
import Core

/// `/v1/metadata` of Confluent's API, by which tools recognize a registry and its cluster.
struct ServerRoutes: Sendable {
    let access: RegistryAccess

    var all: [Route] { [self.id, self.version, self.deployment] }

    private var id: Route {
        let scope = Output<String>.object("RegistryScope") { o in
            o.field("path", Output<String>.string.list) { _ in [] }
            o.field("clusters", Output<String>.string.dictionary) {
                ["kafka-cluster": $0, "schema-registry-cluster": "schema-registry"]
            }
        }
        let output = Output<String>.object("RegistryId") { o in o.field("scope", scope) { $0 } }
        return self.route("id", id: "getRegistryId", "Get the id of the registry's cluster.", output)
    }

    private var version: Route {
        let output = Output<String>.object("RegistryVersion") { o in
            o.field("version", .string) { _ in ApusVersion.current }
            o.field("commitId", .string) { _ in "unknown" }
        }
        return self.route("version", id: "getRegistryVersion", "Get the version of Apus.", output)
    }

    private var deployment: Route {
        let output = Output<String>.object("RegistryDeployment") { o in
            o.field("attributes", Output<String>.string.list, "Always empty.") { _ in [] }
        }
        return self.route("deployment", id: "getRegistryDeployment", "Get the attributes of the deployment.", output)
    }

    /// - Parameter output: gets the id of the cluster.
    private func route(_ name: String, id: String, _ summary: String, _ output: Output<String>) -> Route {
        Route(.get, "/v1/metadata/\(name)", id: id, tag: SubjectRoutes.tag, summary) { r in
            r.isConfluents = true
            r.takesContext = true
            return r.returns(output) { call in
                try self.access.requireEnabled()
                return call.node.clusterID
            }
        }
    }
}
