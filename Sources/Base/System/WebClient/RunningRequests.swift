import CCurl
import Core

/// The requests that libcurl works on, each with one or more tries. Only the thread of their `TransferLoop` uses them.
final class RunningRequests {
    private final class Request {
        let job: TransferLoop.Job
        /// The tries that have not ended.
        var tries: [Try] = []
        var tryCount = 0

        init(_ job: TransferLoop.Job) { self.job = job }
    }

    /// When the server has last shown that it works: by a success, or by taking or giving more of a large body.
    private(set) var lastProgress = Instant(nanoseconds: 0)
    private let multi: UnsafeMutableRawPointer?
    private var requests: [Request] = []
    private var policy = HedgePolicy()
    /// When a silent request is due for a further try.
    private var nextTry = Instant.distantFuture

    init(multi: UnsafeMutableRawPointer?) { self.multi = multi }

    var count: Int { self.requests.count }

    func begin(_ job: TransferLoop.Job) {
        let request = Request(job)
        do {
            try self.addTry(to: request)
            self.requests.append(request)
        } catch {
            job.completion(.failure(error))
        }
    }

    /// Waits at most `pause` for the network, moves bytes, completes requests, and begins further tries.
    func advance(waiting pause: Interval) {
        let wait = max(min(pause, self.nextTry - MonotonicClock.now()), .zero)
        curl_multi_poll(self.multi, nil, 0, Int32(clamping: wait.milliseconds + 1), nil)
        var count: Int32 = 0
        curl_multi_perform(self.multi, &count)
        // Silence is measured only here, so the time that this thread spends on hashing makes no request overdue.
        let now = MonotonicClock.now()
        for request in self.requests {
            for running in request.tries where running.observe(at: now) { self.lastProgress = now }
        }
        while let message = curl_multi_info_read(self.multi, &count)?.pointee {
            self.tryEnded(message.easy_handle, code: message.data.result, at: now)
        }
        self.nextTry = .distantFuture
        for request in self.requests { self.tryAgainIfDue(request, at: now) }
    }

    /// Ends all requests without their completions.
    func close() {
        for request in self.requests { self.endTries(of: request) }
        self.requests = []
        curl_multi_cleanup(self.multi)
    }

    private func addTry(to request: Request) throws(TransferError) {
        request.tryCount += 1
        let added = try Try(request.job.request(), isFurther: request.tryCount > 1)
        guard curl_multi_add_handle(self.multi, added.transfer.handle) == CURLM_OK else {
            throw TransferError("out of memory")
        }
        request.tries.append(added)
    }

    private func endTries(of request: Request) {
        for running in request.tries { curl_multi_remove_handle(self.multi, running.transfer.handle) }
        request.tries = []
    }

    private func tryAgainIfDue(_ request: Request, at now: Instant) {
        let byteCount = request.tries.reduce(0) { max($0, $1.transfer.byteCount) }
        guard let patience = self.policy.patience(tryCount: request.tryCount, byteCount: byteCount) else { return }
        let due = request.tries.reduce(Instant(nanoseconds: 0)) { max($0, $1.lastMoved ?? now) } + patience
        guard due <= now else {
            self.nextTry = min(self.nextTry, due)
            return
        }
        do {
            try self.addTry(to: request)
            self.policy.furtherTryBegan()
        } catch {
            // The earlier tries go on, and decide the outcome.
            return
        }
    }

    private func tryEnded(_ handle: UnsafeMutableRawPointer?, code: CURLcode, at now: Instant) {
        guard let request = self.requests.first(where: { $0.tries.contains { $0.transfer.handle == handle } }),
            let index = request.tries.firstIndex(where: { $0.transfer.handle == handle })
        else { return }
        let ended = request.tries.remove(at: index)
        curl_multi_remove_handle(self.multi, handle)
        let outcome = Result { () throws(TransferError) in try ended.transfer.response(after: code) }
        if case .success(let response) = outcome, response.status < 500, response.status != 429 {
            self.policy.responseArrived(
                silence: ended.longestSilence, byteCount: ended.transfer.byteCount, isFurtherTry: ended.isFurther)
            if response.status < 300 { self.lastProgress = now }
        } else if !request.tries.isEmpty {
            // Another try may still succeed. Some stores reject a put only because that try writes the same key.
            return
        }
        self.endTries(of: request)
        self.requests.removeAll { $0 === request }
        request.job.completion(outcome)
    }
}

/// One try of a request, and how long it has been silent.
private final class Try {
    /// A dead server is noticed early, because the callers of a loop repeat their requests.
    private static let connectTimeout = Interval.seconds(5)
    /// A transfer that moves nothing for this long fails.
    private static let stallSeconds = 15
    /// Socket buffers take the beginning of a body even from a server that is dead, but not after this time.
    private static let bufferingTime = Interval.seconds(2)
    /// An error document is shorter.
    private static let largeBodyBytes = 64 << 10

    let transfer: Transfer
    let isFurther: Bool
    /// When `observe` has last seen a byte move; nil before its first call.
    private(set) var lastMoved: Instant?
    private(set) var longestSilence = Interval.zero
    private var began: Instant?

    /// - Parameter isFurther: it gets a new connection, because the idle ones may be as dead as that of the first try.
    init(_ request: WebRequest, isFurther: Bool) throws(TransferError) {
        self.transfer = try Transfer(request)
        self.isFurther = isFurther
        try self.transfer.set([
            CURLOPT_FRESH_CONNECT: isFurther ? 1 : 0,
            CURLOPT_TCP_KEEPALIVE: 1,
            CURLOPT_CONNECTTIMEOUT_MS: Int(Self.connectTimeout.milliseconds),
            CURLOPT_LOW_SPEED_LIMIT: 1,
            CURLOPT_LOW_SPEED_TIME: Self.stallSeconds,
            CURLOPT_BUFFERSIZE: 128 << 10,
            CURLOPT_UPLOAD_BUFFERSIZE: 256 << 10,
        ])
    }

    /// Notes whether bytes have moved since the last call.
    ///
    /// - Returns: whether they belong to a long transfer of a large body, and so show that the server works.
    func observe(at now: Instant) -> Bool {
        let began = self.began ?? now
        self.began = began
        self.longestSilence = max(self.longestSilence, now - (self.lastMoved ?? now))
        guard self.transfer.hasMoved || self.lastMoved == nil else { return false }
        self.transfer.hasMoved = false
        self.lastMoved = now
        return self.transfer.byteCount >= Self.largeBodyBytes && now - began >= Self.bufferingTime
    }
}
