package import Alerts
import ApusCore
import CCurl
import Configuration
import EventLoop
import Glibc
import Inspection

/// Sends notifications by HTTP. Each attempt has a thread of its own, so that a receiver which hangs delays no other.
package struct WebPost: Sendable {
    private let allowedURLs: [String]
    private let clusterID: String

    private static let timeout = Interval.seconds(10)
    /// Only DingTalk's answer is read, and it is short.
    private static let responseBytesMax = 64 << 10
    private static let beginning = apus_http_begin()

    private final class Response {
        var body: [UInt8] = []
    }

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
        guard Self.beginning == 0, let transfer = curl_easy_init() else {
            return .failed(reason: "libcurl cannot be initialized")
        }
        let (format, now, response) = (destination.receiver.format, NodeClock.system.wall, Response())
        let body = notification.body(format, clusterID: self.clusterID, at: now).text
        let request = destination.request(id: notification.id, body: Array(body.utf8), at: now)
        var headers: UnsafeMutablePointer<curl_slist>?
        for line in request.headers + ["Content-Type: application/json", "Expect:"] {
            headers = curl_slist_append(headers, line) ?? headers
        }
        defer {
            curl_easy_cleanup(transfer)
            curl_slist_free_all(headers)
        }
        let texts = [
            (CURLOPT_URL, request.url), (CURLOPT_PROTOCOLS_STR, "http,https"), (CURLOPT_COPYPOSTFIELDS, body),
            (CURLOPT_USERAGENT, "apus/\(ApusVersion.current)"),
        ]
        for (option, text) in texts where apus_curl_set_text(transfer, option, text) != CURLE_OK {
            return .failed(reason: "libcurl refuses an option of the request")
        }
        // A proxy that the environment names cannot reach this host's loopback interface.
        if ["://127.0.0.1:", "://localhost:", "://[::1]:"].contains(where: { destination.origin?.contains($0) == true })
        {
            apus_curl_set_text(transfer, CURLOPT_PROXY, "")
        }
        for (option, number) in [
            (CURLOPT_NOSIGNAL, 1), (CURLOPT_FOLLOWLOCATION, 0), (CURLOPT_TIMEOUT_MS, Int(Self.timeout.milliseconds)),
        ] {
            apus_curl_set_number(transfer, option, number)
        }
        apus_curl_set_pointer(transfer, CURLOPT_HTTPHEADER, headers)
        apus_curl_set_pointer(transfer, CURLOPT_WRITEDATA, Unmanaged.passUnretained(response).toOpaque())
        apus_curl_set_stream(transfer, CURLOPT_WRITEFUNCTION) { bytes, _, count, context in
            guard let context else { return 0 }
            let response = Unmanaged<Response>.fromOpaque(context).takeUnretainedValue()
            guard response.body.count + count <= WebPost.responseBytesMax else { return 0 }
            response.body += UnsafeRawBufferPointer(start: bytes, count: count)
            return count
        }
        let code = withExtendedLifetime(response) { curl_easy_perform(transfer) }
        // The status of a response that is too long still counts.
        guard code == CURLE_OK || code == CURLE_WRITE_ERROR else {
            return .failed(reason: String(cString: curl_easy_strerror(code)))
        }
        return PostOutcome(
            format, status: apus_curl_status(transfer), body: response.body, retryAfter: apus_curl_retry_after(transfer)
        )
    }
}
