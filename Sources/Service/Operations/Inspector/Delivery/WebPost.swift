import Core
import Glibc
package import Inspection
import System
import Wire

/// Sends notifications by HTTP. Each attempt has a thread of its own, so that a receiver which hangs delays no other.
package struct WebPost: Sendable {
    private let allowedURLs: [String]
    private let clusterID: String

    private static let timeout = Interval.seconds(10)
    /// Only DingTalk's answer is read, and it is short.
    private static let responseBytesMax = 64 << 10

    package init(allowedURLs: [String], clusterID: String) {
        self.allowedURLs = allowedURLs
        self.clusterID = clusterID
    }

    /// Makes one attempt. `completion` is called once, on any thread.
    package func send(
        _ notification: Notification, to destination: Destination, completion: @escaping @Sendable (PostOutcome) -> Void
    ) {
        do {
            // The configs of a receiver can also be set with Kafka's tools, which do not check them.
            try destination.check(allowed: self.allowedURLs)
            _ = try WorkerThread(name: "alert") {
                pthread_detach(pthread_self())
                completion(self.post(notification, to: destination))
            }
        } catch {
            completion(.failed(reason: "\(error)"))
        }
    }

    private func post(_ notification: Notification, to destination: Destination) -> PostOutcome {
        let format = destination.receiver.format
        let now = NodeClock.system.wall
        let body = Array(notification.body(format, clusterID: self.clusterID, at: now).text.utf8)
        let (url, headers) = destination.request(id: notification.id, body: body, at: now)
        var request = WebRequest("POST", url: url)
        request.headers = headers
        request.headers["content-type"] = "application/json"
        request.body = [ByteSlice(body)]
        request.timeout = Self.timeout
        request.responseBytesMax = Self.responseBytesMax
        request.cutsLongResponse = true
        request.proxy = WebAddress(url).map { WebProxy(for: $0) } ?? .direct
        do {
            let response = try request.sendAndWait()
            return PostOutcome(
                format, status: response.status, body: response.body.array, retryAfter: response.retryAfterSeconds)
        } catch {
            let remedy = "; the receiver's certificate must name its host, and the system must trust its authority"
            return .failed(reason: error.reason + (error.concernsAuthorities ? remedy : ""))
        }
    }
}
