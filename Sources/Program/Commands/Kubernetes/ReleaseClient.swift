import Configuration
import Core
import FoundationEssentials
import Inspection
import Networking
import System

/// Reads and changes a release at the API server of Kubernetes, with the service account of the pod. All calls block.
///
/// Each change is one atomic request. It is in etcd when the call returns, so it survives the loss of this pod.
struct ReleaseClient {
    let name: String
    let namespace: String
    private let origin: String
    private let directory: String

    private static let usualDirectory = "/var/run/secrets/kubernetes.io/serviceaccount"
    /// Enough for a list of several thousand pods.
    private static let responseBytesMax = 64 << 20

    static let options = [
        OptionDeclaration("--release", value: "NAME", required: true, "The name of the Helm release."),
        OptionDeclaration(
            "--account-dir", value: "DIR", completion: .files,
            "The directory with token, ca.crt and namespace; default: that of the pod's service account."),
    ]

    init(_ parsed: ParsedCommand) throws {
        let name = parsed.required("--release")
        guard name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }) else {
            throw parsed.invalid("--release", "letters, digits and hyphens")
        }
        let variables = ProcessArguments.environment
        guard let host = variables["KUBERNETES_SERVICE_HOST"], let port = variables["KUBERNETES_SERVICE_PORT"] else {
            throw CommandFailure(
                "KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set; run this command in a pod")
        }
        let directory = parsed.value("--account-dir") ?? Self.usualDirectory
        self.name = name
        self.origin = "https://\(host.bracketedIfIPv6):\(port)"
        self.directory = directory
        self.namespace = try String(contentsOfFile: "\(directory)/namespace", encoding: .utf8).trimmed
    }

    /// The version of the nodes' image; nil if its tag does not tell. The chart names the tag if this pod has another image.
    static var nodeVersion: ReleaseVersion? {
        ReleaseVersion(ProcessArguments.environment["APUS_NODE_TAG"] ?? ApusVersion.current)
    }

    func release() throws -> Release {
        // Argo CD may overwrite the instance label of the objects that it applies. Pods and claims keep theirs.
        let service = "\(self.name)-nodes"
        let all = try self.list("statefulsets", ofAllReleases: true)
        let sets = all.filter { $0["spec"]?["serviceName"]?.string == service }
        guard let release = Release(setItems: sets, podItems: try self.list("pods")) else {
            throw CommandFailure("the API server lists an invalid StatefulSet or pod for \(self.name)")
        }
        return release
    }

    /// The names of the pods whose volume claims exist.
    func claimedPods() throws -> [String] {
        try self.list("persistentvolumeclaims").compactMap { (claim: JSONValue) -> String? in
            guard claim["metadata"]?["deletionTimestamp"]?.string == nil else { return nil }
            let name: String = claim["metadata"]?["name"]?.string ?? ""
            return String(name.dropFirst("data-".count))
        }
    }

    /// The digest of a Secret; nil if the Secret does not exist. The uid keeps readers of pods from guessing passwords.
    func stamp(ofSecret name: String) throws -> String? {
        guard let secret = try self.send("GET", "secrets/\(name)", tolerating: [404]) else { return nil }
        var text = secret["metadata"]?["uid"]?.string ?? ""
        if case .object(let members)? = secret["data"] {
            for member in members.sorted(by: { $0.name < $1.name }) {
                text += " \(member.name)=\(member.value.string ?? "")"
            }
        }
        guard let digest = Digest.sha256([ByteSlice(Array(text.utf8))]) else {
            throw CommandFailure("OpenSSL does not offer SHA-256; check its configuration")
        }
        return digest.hexadecimal
    }

    /// Creates a Secret with a random value for each key. Returns false if it exists; it is neither read nor changed.
    func createSecret(_ name: String, keys: [String], isDryRun: Bool = false) throws -> Bool {
        let values = keys.map { "\(Self.quoted($0)):\(Self.quoted(SecretDigest.randomSecret()))" }.joined(
            separator: ",")
        let body =
            #"{"apiVersion":"v1","kind":"Secret","metadata":{"name":\#(Self.quoted(name))},"stringData":{\#(values)}}"#
        return try self.send("POST", isDryRun ? "secrets?dryRun=All" : "secrets", body: body, tolerating: [409]) != nil
    }

    func record() throws -> ClusterRecord? {
        guard let map = try self.send("GET", "configmaps/\(self.name)-state", tolerating: [404]) else { return nil }
        var record = ClusterRecord(
            clusterID: map["data"]?["clusterId"]?.string,
            controllerCount: Int(map["data"]?["controllers"]?.string ?? ""))
        record.version = map["data"]?["version"]?.string.flatMap { ReleaseVersion($0) }
        return record
    }

    /// Stores the record, or deletes it. Returns a line for the log.
    func store(_ record: ClusterRecord?) throws -> String {
        let name = "\(self.name)-state"
        guard let record else {
            try self.send("DELETE", "configmaps/\(name)", tolerating: [404])
            return "deleted the ConfigMap \(name), because its cluster has no nodes and no volume claims"
        }
        var fields = #""hasRun":"true""#
        if let version = record.version { fields += #","version":"\#(version)""# }
        if let id = record.clusterID, let count = record.controllerCount {
            fields += #","clusterId":\#(Self.quoted(id)),"controllers":"\#(count)""#
        }
        // Unlike a POST, a server-side apply can be permitted for a single name.
        try self.send(
            "PATCH", "configmaps/\(name)?fieldManager=apus&force=true", type: "apply-patch+yaml",
            body: #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"\#(name)"},"data":{\#(fields)}}"#)
        return "recorded in the ConfigMap \(name) that the cluster has run"
            + (record.version.map { " Apus \($0)" } ?? "")
    }

    /// Performs the step, and returns a line for the log.
    func perform(_ step: Roll.Step) throws -> String {
        switch step {
        case .prepare(let group, let stamp):
            let key = Release.StatefulSet.stampAnnotation
            let spec = #""template":{"metadata":{"annotations":{"\#(key)":\#(Self.quoted(stamp))}}}"#
            try self.send(
                "PATCH", "statefulsets/\(group.name)", type: "merge-patch+json",
                body: #"{"metadata":{"resourceVersion":\#(Self.quoted(group.resourceVersion))},"spec":{\#(spec)}}"#,
                tolerating: [404, 409])
            return "preparing the StatefulSet \(group.name) for a roll"
        case .delete(let pod):
            let body = #"{"preconditions":{"resourceVersion":\#(Self.quoted(pod.resourceVersion))}}"#
            try self.send("DELETE", "pods/\(pod.name)", body: body, tolerating: [404, 409])
            return "replacing \(pod.name), which has old values and does not run"
        case .evict(let pod):
            let body =
                #"{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":\#(Self.quoted(pod.name))},"#
                + #""deleteOptions":{"preconditions":{"uid":\#(Self.quoted(pod.uid))}}}"#
            let response = try self.send("POST", "pods/\(pod.name)/eviction", body: body, tolerating: [404, 409, 429])
            return response == nil
                ? "waiting until the disruption budget lets \(pod.name) stop" : "restarting \(pod.name)"
        case .waitForUpgrade:
            return "waiting until the StatefulSets match the values; if an upgrade has failed, repeat it"
        case .waitForSecret(let name):
            return "the Secret \(name) does not exist; create it, or change environmentSecret"
        case .waitForPods(let names): return "waiting for \(names.joined(separator: ", "))"
        case .rest: return "all nodes are ready and have the current values"
        }
    }

    /// The number of replicas of a broker; nil if no node tells it.
    static func replicaCount(of id: Int, pod: Release.Pod?, in release: Release) -> Int? {
        if let pod, pod.state == .ready { return Self.value("apus_partitions_replicas", in: Self.metrics(of: pod)) }
        // A broker that is not ready may not have loaded its replicas.
        for controller in release.readyControllers {
            let text = Self.metrics(of: controller)
            guard Self.value("apus_controller_active", in: text) == 1 else { continue }
            if let count = Self.value("apus_cluster_replicas{broker=\"\(id)\"}", in: text) { return count }
            // The metric omits empty brokers. If it has no series at all, only a cluster without partitions proves 0.
            let hasMetric = text.split(separator: "\n").contains { $0.hasPrefix("apus_cluster_replicas{") }
            if hasMetric || Self.value("apus_cluster_partitions", in: text) == 0 { return 0 }
        }
        return nil
    }

    /// Empty if the pod does not answer.
    private static func metrics(of pod: Release.Pod?) -> String {
        guard let address = pod?.address else { return "" }
        var request = WebRequest(url: "http://\(address.bracketedIfIPv6):9404/metrics")
        request.timeout = .seconds(10)
        request.responseBytesMax = Self.responseBytesMax
        do {
            return try request.sendAndWait().text
        } catch {
            // The guard refuses if no node answers, and names the port.
            return ""
        }
    }

    private static func value(_ series: String, in metrics: String) -> Int? {
        let prefix = series + " "
        let lines = metrics.split(separator: "\n")
        guard let line = lines.first(where: { $0.hasPrefix(prefix) }) else { return nil }
        return Double(line.dropFirst(prefix.count)).flatMap { Int(exactly: $0) }
    }

    private static func quoted(_ text: String) -> String { JSONValue.string(text).text }

    private func list(_ kind: String, ofAllReleases: Bool = false) throws -> [JSONValue] {
        var selector = "app.kubernetes.io/name=apus,app.kubernetes.io/component+in+(controller,broker)"
        if !ofAllReleases { selector += ",app.kubernetes.io/instance=\(self.name)" }
        guard let items = try self.send("GET", "\(kind)?labelSelector=\(selector)")?["items"]?.array else {
            throw CommandFailure("the API server does not answer with a list of \(kind)")
        }
        return items
    }

    /// Returns nil if the response has a tolerated status.
    @discardableResult
    private func send(
        _ method: String, _ path: String, type: String = "json", body: String? = nil, tolerating: [Int] = []
    ) throws -> JSONValue? {
        let group = path.hasPrefix("statefulsets") ? "apis/apps/v1" : "api/v1"
        var request = WebRequest(method, url: "\(self.origin)/\(group)/namespaces/\(self.namespace)/\(path)")
        // The kubelet replaces the token before it expires.
        let token = try String(contentsOfFile: "\(self.directory)/token", encoding: .utf8).trimmed
        guard token.isVisibleASCII else { throw CommandFailure("\(self.directory)/token does not contain a token") }
        request.headers = ["authorization": "Bearer \(token)", "content-type": "application/\(type)"]
        request.body = body.map { [ByteSlice(Array($0.utf8))] }
        request.authorities = .file("\(self.directory)/ca.crt")
        request.timeout = .seconds(30)
        request.responseBytesMax = Self.responseBytesMax
        let response: WebResponse
        do throws(TransferError) {
            response = try request.sendAndWait()
        } catch {
            throw CommandFailure("no response from the API server at \(self.origin): \(error.reason)")
        }
        if tolerating.contains(response.status) { return nil }
        let value = JSONValue(Array(response.text.utf8))
        guard response.status < 300, value != nil else {
            let reason = value?["message"]?.string ?? "the response is not JSON"
            throw CommandFailure("the API server answers \(method) \(path) with status \(response.status): \(reason)")
        }
        return value
    }
}
