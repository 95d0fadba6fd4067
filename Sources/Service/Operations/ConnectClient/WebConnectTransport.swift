import API
package import Configuration
import Core
import Glibc
import Synchronization
import System

/// Calls workers over HTTP. A cluster has threads only while it has requests. Thread-safe.
package final class WebConnectTransport: ConnectTransport {
    private let allowedURLs: [String]
    /// By the name of the cluster. Requests with a body have a second queue, because a plugin may check them slowly.
    private let queues = Mutex<[String: Queue]>([:])

    private struct Job: Sendable {
        let request: ConnectRequest
        let cluster: ConnectCluster
        /// The search for a worker ends at this time.
        let deadline: Instant
        let completion: @Sendable (Result<ConnectResponse, ConnectFailure>) -> Void
    }

    private struct Queue {
        var jobs: [Job] = []
        var threadCount = 0
        /// The index of the URL that is tried first. The first queue has it for both, so a read follows its change.
        var preferred = 0
    }

    /// A worker runs most requests on one thread, so more would only wait there.
    private static let threadCountMax = 8
    /// Enough to restart all connectors of a large cluster at once.
    private static let waitingCountMax = 1024
    private static let searchTimeout = Interval.seconds(20)
    private static let probeTimeout = Interval.seconds(5)
    private static let readTimeout = Interval.seconds(20)
    /// A worker gives up after 90 seconds.
    private static let changeTimeout = Interval.seconds(100)
    /// After the traces are cut.
    private static let responseBytesMax = 16 << 20
    /// A tree of small values takes far more memory than its text.
    private static let responseValuesMax = 500_000

    /// - Parameter allowedURLs: `apus.connect.allowed.urls`.
    package init(allowedURLs: [String]) { self.allowedURLs = allowedURLs }

    /// The origin of a worker's URL.
    ///
    /// - Throws: if the URL has more than an origin, or if `allowed` does not have it.
    package static func origin(of url: String, allowed: [String]) throws(ConnectFailure) -> String {
        guard let address = WebAddress(url), address.isOnlyOrigin else {
            throw ConnectFailure("a worker's URL must be like http://host:8083, without a login or a path")
        }
        let isAllowed = allowed.contains { entry in
            WebAddress(entry.hasSuffix(":*") ? "\(entry.dropLast())\(address.port)" : entry) == address
        }
        guard isAllowed else {
            throw ConnectFailure(
                "\(address.origin) is not allowed; add it to apus.connect.allowed.urls of all brokers, and restart them"
            )
        }
        return address.origin
    }

    package func send(
        _ request: ConnectRequest, to cluster: ConnectCluster,
        completion: @escaping @Sendable (Result<ConnectResponse, ConnectFailure>) -> Void
    ) {
        precondition(request.path.hasPrefix("/") && request.path.isVisibleASCII, "the path must be encoded")
        let deadline: Instant = MonotonicClock.now() + Self.searchTimeout
        let job = Job(request: request, cluster: cluster, deadline: deadline, completion: completion)
        let name: String = request.body == nil ? cluster.name : "\(cluster.name)/bodies"
        let needsThread = self.queues.withLock { queues -> Bool? in
            if queues.count > 2 * ConnectCluster.countMax { queues = queues.filter { $0.value.threadCount > 0 } }
            var queue = queues.removeValue(forKey: name) ?? Queue()
            defer { queues[name] = queue }
            guard queue.jobs.count < Self.waitingCountMax else { return nil }
            queue.jobs.append(job)
            guard queue.threadCount < Self.threadCountMax else { return false }
            queue.threadCount += 1
            return true
        }
        guard let needsThread else {
            let reason = "\(Self.waitingCountMax) requests already wait for the workers; try again later"
            return completion(.failure(ConnectFailure(reason, mayHaveArrived: false)))
        }
        guard needsThread else { return }
        do {
            _ = try WorkerThread(name: "connect") {
                pthread_detach(pthread_self())
                while let next = self.takeJob(of: name) { next.completion(self.perform(next)) }
            }
        } catch {
            let failure = ConnectFailure("\(error)", mayHaveArrived: false)
            while let next = self.takeJob(of: name) { next.completion(.failure(failure)) }
        }
    }

    /// After nil, the calling thread no longer counts as one of the queue.
    private func takeJob(of name: String) -> Job? {
        self.queues.withLock { queues -> Job? in
            if queues[name]?.jobs.isEmpty == false { return queues[name]?.jobs.removeFirst() }
            queues[name]?.threadCount -= 1
            return nil
        }
    }

    private func perform(_ job: Job) -> Result<ConnectResponse, ConnectFailure> {
        let urls = job.cluster.urls
        let first = self.queues.withLock { $0[job.cluster.name]?.preferred ?? 0 }
        var reasons: [String] = []
        for step in urls.indices where MonotonicClock.now() < job.deadline {
            let index = (first + step) % urls.count
            var next = index + 1
            defer { self.queues.withLock { $0[job.cluster.name, default: Queue()].preferred = next } }
            var isSent = false
            do throws(ConnectFailure) {
                let origin = try Self.origin(of: urls[index], allowed: self.allowedURLs)
                // A worker that is starting answers 404 to everything, which would read as a missing connector.
                let probe = try Self.exchange(ConnectRequest("GET", "/"), origin, job.cluster, Self.probeTimeout)
                guard probe.isSuccess else { throw ConnectFailure("\(origin) is not a worker, or is still starting") }
                isSent = true
                let timeout = job.request.method == "GET" ? Self.readTimeout : Self.changeTimeout
                let response = try Self.exchange(job.request, origin, job.cluster, timeout)
                let needsOther = response.status == 409 && job.request.forbidsForwarding
                if response.status < 500, !needsOther { next = index }
                return .success(response)
            } catch {
                if isSent { return .failure(error) }
                reasons.append(error.reason)
            }
        }
        let cause = reasons.isEmpty ? "earlier requests still wait" : reasons.prefix(3).joined(separator: "; ")
        return .failure(ConnectFailure("no worker answers: \(cause)", mayHaveArrived: false))
    }

    private static func exchange(
        _ request: ConnectRequest, _ origin: String, _ cluster: ConnectCluster, _ timeout: Interval
    ) throws(ConnectFailure) -> ConnectResponse {
        var url = origin + request.path
        if request.forbidsForwarding { url += request.path.contains("?") ? "&forward=false" : "?forward=false" }
        var web = WebRequest(request.method, url: url)
        web.timeout = timeout
        web.responseBytesMax = Self.responseBytesMax
        web.headers = ["accept": "application/json", "content-type": "application/json"]
        let cutter = Mutex(TraceCutter())
        web.filter = { [mayBeCut = request.mayBeCut] (part: [UInt8]) -> [UInt8] in
            let cut: [UInt8] = cutter.withLock { $0.take(part) }
            return mayBeCut ? cut : part
        }
        web.headers["authorization"] = cluster.password.map(ConnectCluster.authorization)
        if let body = request.body { web.body = [ByteSlice(Array(body.text.utf8))] }
        let response: WebResponse
        do { response = try web.sendAndWait() } catch { throw ConnectFailure("\(origin): \(error.reason)") }
        // Passed on, these would tell callers that their own login has failed.
        guard response.status != 401, response.status != 403 else {
            throw ConnectFailure(
                "\(origin) refuses the brokers' login; set apus.connect.cluster.\(cluster.name).password")
        }
        let bytes = response.body.array
        guard cutter.withLock({ $0.valueCount }) <= Self.responseValuesMax else {
            throw ConnectFailure("\(origin): the response has more than \(Self.responseValuesMax) values")
        }
        let body: JSONValue? = bytes.isEmpty ? JSONValue.null : JSONValue(bytes) ?? Self.object(byExactNames: bytes)
        let result = ConnectResponse(status: response.status, body: body ?? .null)
        guard result.isSuccess ? body != nil : (400..<600).contains(result.status) else {
            throw ConnectFailure("\(origin) does not answer like a worker; its status is \(result.status)")
        }
        return result
    }

    /// Two connectors can have names that are equal only for Swift, such as `é` in one scalar and in two.
    private static func object(byExactNames bytes: [UInt8]) -> JSONValue? {
        var reader = JSONReader<APIError>(bytes, dialect: .strict)
        do { return try reader.peek() == .object ? reader.value() : nil } catch { return nil }
    }
}
