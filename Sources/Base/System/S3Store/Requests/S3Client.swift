import Core
import Synchronization

/// Sends requests to a bucket: signs them, repeats them a few times, renews credentials and follows the server's clock.
final class S3Client: Sendable {
    /// What one operation of the store has sent so far.
    final class Call: Sendable {
        let lane: ObjectLane
        let requestCount = Atomic(0)

        init(lane: ObjectLane) { self.lane = lane }
    }

    /// Callers repeat an operation themselves, so these attempts only hide the failures that are normal in a cloud.
    private static let attemptCountMax = 4
    /// R2 and Google allow one write a second to a key. With these longer pauses, the last attempt is later than that.
    private static let throttledAttemptLead = 3

    let bucket: S3Bucket
    let environment: [String: String]
    /// Apart from the lanes, because a response of Glue does not show that the store works.
    let glue: TransferLoop
    /// By lane.
    private let loops: [any S3Transport]
    /// Reads files and waits for the services that hand out credentials.
    private let renewals: BlockingPool
    let credentials: CredentialCache
    /// What the server's clock is ahead, in milliseconds.
    private let skew = Atomic<Int64>(0)

    init(
        bucket: S3Bucket, configured: Credentials?, environment: [String: String],
        transport: (any S3Transport)?
    ) throws(SystemError) {
        let loops = try ObjectLane.allCases.map { lane throws(SystemError) -> any S3Transport in
            if let transport { return transport }
            return try TransferLoop(
                name: "store-\(lane.rawValue)", connectionsMax: lane.width, isBackground: lane.isBackground)
        }
        let renewals = try BlockingPool(threadCount: 1, name: "credentials")
        let chain = CredentialChain(
            configured: configured, environment: environment, tokenService: bucket.tokenService
        ) { loops[ObjectLane.writeAhead.rawValue].wait(for: bucket.trustingEndpoint($0)) }
        self.glue = try TransferLoop(name: "glue", connectionsMax: 1, isBackground: true)
        self.environment = environment
        self.bucket = bucket
        self.loops = loops
        self.renewals = renewals
        self.credentials = CredentialCache { completion in
            renewals.submit { completion(Result { () throws(CredentialError) in try chain.resolve() }) }
        }
    }

    /// When the server has last shown that it works.
    var lastProgress: Instant? { self.loops.map(\.lastProgress).max() }

    func stop() {
        for loop in self.loops { loop.stop() }
        self.glue.stop()
        self.renewals.stopWithoutWaiting()
    }

    /// - Parameter read: makes the result of a response. It returns nil for one that reports an error.
    func send<Value: Sendable>(
        _ request: S3Request, for call: Call, attempt: Int = 0, pause: Interval = .zero,
        read: @escaping @Sendable (WebResponse) throws(S3Failure) -> Value?,
        completion: @escaping @Sendable (Result<Value, S3Failure>) -> Void
    ) {
        self.credentials.current(at: self.now) { outcome in
            let credentials: Credentials
            do throws(CredentialError) {
                credentials = try outcome.get()
            } catch {
                let remedy = "set apus.cloud.s3.access.key.id and its secret, or give the node a role"
                return completion(.failure(S3Failure(.refused, "\(error.reason); \(remedy)")))
            }
            let delay = Interval.milliseconds(.random(in: pause.milliseconds / 4...pause.milliseconds))
            self.loops[call.lane.rawValue].send(after: delay) {
                call.requestCount.add(1, ordering: .relaxed)
                return self.bucket.signed(request, with: credentials, at: self.now)
            } completion: { outcome in
                let result = Result { () throws(S3Failure) in try self.value(of: outcome, credentials, read: read) }
                guard case .failure(let failure) = result, self.prepareRetry(after: failure, with: credentials),
                    attempt + 1 < Self.attemptCountMax, failure.kind != .throttled || request.isRepeatedIfThrottled
                else { return completion(result) }
                let lead = failure.kind == .throttled ? Self.throttledAttemptLead : 0
                self.send(
                    request, for: call, attempt: attempt + 1,
                    pause: ObjectStore.retryDelay(attempt: attempt + 1 + lead),
                    read: read, completion: completion)
            }
        }
    }

    var now: Timestamp { Timestamp(WallClock.now().rawValue + self.skew.load(ordering: .relaxed)) }

    private func value<Value>(
        of outcome: TransferLoop.Outcome, _ credentials: Credentials, read: (WebResponse) throws(S3Failure) -> Value?
    ) throws(S3Failure) -> Value {
        switch outcome {
        case .success(let response):
            if let value = try read(response) { return value }
            let failure = S3Failure(response, region: self.bucket.region)
            guard failure.kind == .credentials else { throw failure }
            throw S3Failure(.credentials, "\(failure.reason) from \(credentials.source)")
        case .failure(let error):
            let reason = "\(self.bucket.address.origin): \(error.reasonWithRemedy)"
            throw S3Failure(error.isLasting ? .refused : .temporary, reason)
        }
    }

    /// - Returns: whether another attempt may succeed.
    private func prepareRetry(after failure: S3Failure, with credentials: Credentials) -> Bool {
        switch failure.kind {
        case .temporary, .throttled: break
        case .credentials: self.credentials.reject(credentials)
        case .clock(let date): self.skew.store(date.rawValue - WallClock.now().rawValue, ordering: .relaxed)
        case .missing, .locked, .unsupported, .refused: return false
        }
        return true
    }
}

extension S3Transport {
    /// Sends a request and blocks until it has ended.
    fileprivate func wait(for request: WebRequest) -> TransferLoop.Outcome {
        let done = ThreadSignal()
        let result = Mutex(TransferLoop.Outcome.failure(TransferError("the store was closed")))
        self.send(after: .zero) {
            request
        } completion: { outcome in
            result.withLock { $0 = outcome }
            done.signal()
        }
        done.wait()
        return result.withLock { $0 }
    }
}
