import Core
import Synchronization

extension ObjectStore {
    /// Opens the store in a bucket. It sends no request.
    ///
    /// - Parameter environment: the variables of the process, for credentials, region, endpoint and proxy.
    /// - Parameter transport: replaces the connections of all lanes.
    package static func s3(
        _ settings: S3Settings, environment: [String: String], transport: (any S3Transport)? = nil
    ) throws(S3SettingsError) -> ObjectStore {
        let environment = environment.filter { !$0.value.isEmpty }
        let bucket = try S3Bucket(settings, environment: environment)
        do throws(SystemError) {
            let client = try S3Client(
                bucket: bucket, configured: settings.credentials, environment: environment, transport: transport)
            let name = "s3://\(settings.bucket)/\(settings.prefix)".dropLast()
            return ObjectStore(name: String(name), backend: S3Backend(client), callGlue: client.callGlue)
        } catch {
            throw S3SettingsError(description: "\(error)")
        }
    }
}

/// The operations of a store as requests to S3.
private final class S3Backend: ObjectStoreBackend {
    private typealias Done = @Sendable (Result<ObjectResponse, S3Failure>) -> Void

    private struct Page {
        var entries: [ObjectEntry]
        /// Nil on the last page.
        var token: String?
    }

    /// The pages of a listing so far.
    private final class Listing: Sendable {
        struct State {
            var entries: [ObjectEntry] = []
            var tokens: Set<String> = []
            var emptyPageCount = 0
        }

        let countMin: Int
        let state = Mutex(State())

        init(countMin: Int) { self.countMin = countMin }
    }

    /// The limit of DeleteObjects and of a page. OSS has pages of 100 unless it is asked for more.
    private static let keyCountMax = 1000
    /// Without DeleteObjects, so many deletes run at once. That leaves half of the connections to uploads.
    private static let singleDeleteCountMax = 8
    /// Delete markers make pages empty. So many in a row end a listing whose server never stops paging.
    private static let emptyPageCountMax = 10_000
    /// A server without DeleteObjects is asked for it again after so many deletes at the latest.
    private static let batchPauseMax = 1000

    private static let endlessListing = S3Failure.damaged("a listing that cannot be continued")

    private let client: S3Client
    private let prefix: String
    /// Some servers lack DeleteObjects, and others refuse it only for a while. So each refusal in a row doubles the number of
    /// deletes that do not try it.
    private let batching = Mutex((pause: 0, skipsLeft: 0))

    init(_ client: S3Client) {
        self.client = client
        self.prefix = client.bucket.prefix
    }

    func perform(_ request: ObjectRequest, lane: ObjectLane, completion: @escaping Completion) {
        let (call, subject) = (S3Client.Call(lane: lane), request.subject)
        let done: Done = { [operation = request.operation] result in
            completion(
                result.mapError { $0.error(of: operation, key: subject) }, call.requestCount.load(ordering: .relaxed))
        }
        var listing = S3Request("GET")
        listing.query = ["list-type": "2", "prefix": self.prefix + subject, "max-keys": "\(Self.keyCountMax)"]
        switch request {
        case .put(let key, let parts): self.put(key, parts, for: call, done: done)
        case .get(let key, let range): self.get(key, range: range, for: call, done: done)
        case .list(_, let after, let countMin):
            listing.query["start-after"] = after.map { self.prefix + $0 }
            self.list(listing, into: Listing(countMin: countMin), for: call, done: done)
        case .folders:
            listing.query["delimiter"] = "/"
            self.list(listing, into: Listing(countMin: .max), for: call, done: done)
        case .delete(let keys): self.delete(keys[...], for: call, done: done)
        }
    }

    var lastProgress: Instant? { self.client.lastProgress }

    func stop() { self.client.stop() }

    private func put(_ key: String, _ parts: [ByteSlice], for call: S3Client.Call, done: @escaping Done) {
        var request = S3Request("PUT", key: self.prefix + key)
        request.headers = ["content-type": "application/octet-stream"]
        request.body = parts
        // All brokers put the same notice at the same time, and some stores allow one write a second to a key.
        let isShared = parts.allSatisfy(\.isEmpty)
        request.isRepeatedIfThrottled = !isShared
        self.client.send(request, for: call) { response throws(S3Failure) -> ObjectResponse? in
            response.status == 200 && XMLText(response)["Code"] == nil ? ObjectResponse() : nil
        } completion: { result in
            guard case .failure(let failure) = result, failure.kind == .locked || failure.kind == .throttled && isShared
            else { return done(result) }
            // The put is not needed if another broker or an earlier try has stored the same bytes.
            self.get(key, range: nil, for: call) { found in
                guard case .success(let object) = found, let hash = Digest.sha256(parts),
                    hash.bytes == Digest.sha256([object.bytes])?.bytes
                else { return done(result) }
                done(.success(ObjectResponse()))
            }
        }
    }

    private func get(_ key: String, range: Range<Int>?, for call: S3Client.Call, done: @escaping Done) {
        var request = S3Request("GET", key: self.prefix + key)
        request.headers["range"] = range.map { "bytes=\($0.lowerBound)-\($0.upperBound - 1)" }
        // OSS sends the whole object if the range ends beyond it.
        request.responseBytesMax = max(
            min(range?.upperBound ?? .max, ObjectStore.readBytesMax), request.responseBytesMax)
        self.client.send(
            request, for: call,
            read: { response throws(S3Failure) in
                try Self.bytes(of: response, range: range).map { ObjectResponse(bytes: $0) }
            },
            completion: done)
    }

    private static func bytes(of response: WebResponse, range: Range<Int>?) throws(S3Failure) -> ByteSlice? {
        switch (response.status, range) {
        case (200, nil): return response.body
        case (200, let range?) where response.headers["content-range"] == nil:
            return response.body[range.clamped(to: 0..<response.body.count)]
        case (416, _?): return .empty
        case (200, let range?), (206, let range?):
            // `bytes first-last/size`
            let numbers = (response.headers["content-range"] ?? "").split { " -/".contains($0) }.compactMap { Int($0) }
            guard numbers.count == 3, numbers[0] == range.lowerBound,
                response.body.count == range.clamped(to: 0..<numbers[2]).count
            else { throw .damaged("other bytes than were requested") }
            return response.body
        default: return nil
        }
    }

    private func list(_ request: S3Request, into listing: Listing, for call: S3Client.Call, done: @escaping Done) {
        self.client.send(request, for: call) { response throws(S3Failure) in
            response.status == 200 ? try self.page(XMLText(response), of: request) : nil
        } completion: { result in
            guard case .success(let page) = result else { return done(result.map { _ in ObjectResponse() }) }
            let (count, isEndless) = listing.state.withLock { state -> (Int, Bool) in
                state.entries += page.entries
                state.emptyPageCount = page.entries.isEmpty ? state.emptyPageCount + 1 : 0
                let isRepeated = !state.tokens.insert(page.token ?? "").inserted
                return (state.entries.count, isRepeated || state.emptyPageCount > Self.emptyPageCountMax)
            }
            guard let token = page.token, count < listing.countMin else {
                // Some servers sort by folder first.
                let entries = listing.state.withLock { $0.entries }.sorted { $0.key < $1.key }
                return done(.success(ObjectResponse(entries: entries)))
            }
            guard !isEndless else { return done(.failure(Self.endlessListing)) }
            var next = request
            next.query["continuation-token"] = token
            self.list(next, into: listing, for: call, done: done)
        }
    }

    private func page(_ document: XMLText, of request: S3Request) throws(S3Failure) -> Page {
        guard let result = document.elements("ListBucketResult").first,
            let isTruncated = result["IsTruncated"].flatMap(Bool.init)
        else { throw .damaged("an incomplete listing") }
        let token = isTruncated ? result["NextContinuationToken"] ?? "" : nil
        guard token != "" else { throw Self.endlessListing }
        let wantsFolders = request.query["delimiter"] != nil
        var entries: [ObjectEntry] = []
        for element in result.elements(wantsFolders ? "CommonPrefixes" : "Contents") {
            guard let name = element[wantsFolders ? "Prefix" : "Key"],
                name.utf8.starts(with: (request.query["prefix"] ?? "").utf8),
                let size = wantsFolders ? 0 : element["Size"].flatMap({ Int($0) }), (0..<1 << 50).contains(size)
            else { throw .damaged("a listing with an invalid entry") }
            let key = String(decoding: name.utf8.dropFirst(self.prefix.utf8.count), as: UTF8.self)
            // Other programs leave objects, for example the marker of a folder.
            let isOurs = wantsFolders ? ObjectKey.isValid(prefix: key) : ObjectKey.isValid(key)
            if isOurs, name > request.query["start-after"] ?? "" { entries.append(ObjectEntry(key: key, size: size)) }
        }
        return Page(entries: entries, token: token)
    }

    private func delete(_ keys: ArraySlice<String>, for call: S3Client.Call, done: @escaping Done) {
        guard !keys.isEmpty else { return done(.success(ObjectResponse())) }
        guard keys.count > 1, self.triesBatch() else {
            return self.deleteSingly(keys, for: call, done: done)
        }
        let objects = keys.prefix(Self.keyCountMax).map { "<Object><Key>\(self.prefix)\($0)</Key></Object>" }.joined()
        var request = S3Request("POST")
        request.query = ["delete": ""]
        request.headers = ["content-type": "application/xml"]
        request.body = [ByteSlice(Array("<Delete><Quiet>true</Quiet>\(objects)</Delete>".utf8))]
        self.client.send(request, for: call) { response throws(S3Failure) -> Void? in
            guard response.status == 200 || response.status == 204 else { return nil }
            return try Self.checkDeleted(response)
        } completion: { result in
            switch result {
            case .failure(let failure) where [.unsupported, .missing].contains(failure.kind):
                self.batching.withLock { batching in
                    batching.skipsLeft = batching.pause
                    batching.pause = min(2 * batching.pause + 1, Self.batchPauseMax)
                }
                self.deleteSingly(keys, for: call, done: done)
            case .failure(let failure): done(.failure(failure))
            case .success:
                self.batching.withLock { $0 = (0, 0) }
                self.delete(keys.dropFirst(Self.keyCountMax), for: call, done: done)
            }
        }
    }

    private func triesBatch() -> Bool {
        self.batching.withLock { batching in
            defer { batching.skipsLeft = max(batching.skipsLeft - 1, 0) }
            return batching.skipsLeft == 0
        }
    }

    private func deleteSingly(_ keys: ArraySlice<String>, for call: S3Client.Call, done: @escaping Done) {
        guard !keys.isEmpty else { return done(.success(ObjectResponse())) }
        let group = keys.prefix(Self.singleDeleteCountMax)
        let outcomes = Mutex<[S3Failure?]>([])
        for key in group {
            self.client.send(S3Request("DELETE", key: self.prefix + key), for: call) {
                response throws(S3Failure) -> Void? in
                response.status == 200 || response.status == 204 ? () : nil
            } completion: { result in
                let all = outcomes.withLock { outcomes -> [S3Failure?] in
                    if case .failure(let failure) = result { outcomes.append(failure) } else { outcomes.append(nil) }
                    return outcomes
                }
                guard all.count == group.count else { return }
                // Google responds with 404 if the key is missing.
                if let failure = all.compactMap({ $0 }).first(where: { $0.kind != .missing }) {
                    return done(.failure(failure))
                }
                self.deleteSingly(keys.dropFirst(group.count), for: call, done: done)
            }
        }
    }

    /// DeleteObjects succeeds as a whole, and fails key by key.
    private static func checkDeleted(_ response: WebResponse) throws(S3Failure) {
        let document = XMLText(response)
        // In quiet mode, OSS sends no document if all keys are deleted.
        guard !response.body.isEmpty else { return }
        let text = response.text.trimmed
        let isEmptyElement = text.hasSuffix("/>") && text.split(separator: "<").last?.hasPrefix("DeleteResult") == true
        guard isEmptyElement || !document.elements("DeleteResult").isEmpty else {
            throw .damaged("an incomplete response")
        }
        guard let code = document.elements("Error").map({ $0.errorCode ?? "" }).first(where: { $0 != "NoSuchKey" })
        else { return }
        throw .notDeleted(code: code)
    }
}
