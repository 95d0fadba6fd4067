import CCurl
import Core

/// A request in libcurl, with the response so far. Only one thread uses it.
final class Transfer {
    /// The result of initializing libcurl, which must precede the first handle.
    static let isLibraryReady = apus_http_begin() == 0
    private static let bundledAuthorities = BundledFiles.authorities
    /// For all headers of a response together.
    private static let headerBytesMax = 100_000

    let handle: UnsafeMutableRawPointer
    /// Set whenever a byte is sent or received.
    var hasMoved = false
    private let request: WebRequest
    private let requestBytes: Int
    private var headerList: UnsafeMutablePointer<curl_slist>?
    /// The part of the request's body that is sent next, and how much of it was sent.
    private var sent = (part: 0, bytes: 0)
    private var headers: [String: String] = [:]
    private var headerBytes = 0
    private var body = ByteStorage(capacity: 0)
    private var bodyCount = 0

    /// - Throws: if libcurl refuses an option, so that no request is sent with another proxy or other authorities.
    init(_ request: WebRequest) throws(TransferError) {
        guard Self.isLibraryReady, let handle = curl_easy_init() else {
            throw TransferError("cannot initialize libcurl")
        }
        self.handle = handle
        self.request = request
        self.requestBytes = request.body?.reduce(0) { $0 + $1.count } ?? 0
        try self.setOptions()
        try self.setAuthorities()
        try self.setHeaders()
        self.setCallbacks()
    }

    deinit {
        curl_easy_cleanup(self.handle)
        curl_slist_free_all(self.headerList)
    }

    /// The size of the request's body and of the response's so far.
    var byteCount: Int { self.requestBytes + self.bodyCount }

    /// - Parameter code: the one with which libcurl has ended the transfer.
    func response(after code: CURLcode) throws(TransferError) -> WebResponse {
        guard self.headerBytes <= Self.headerBytesMax else {
            throw TransferError("the response has more than \(Self.headerBytesMax) bytes of headers", isLasting: true)
        }
        guard code == CURLE_OK || code == CURLE_WRITE_ERROR else {
            var error = Self.error(code)
            if case let status = apus_curl_tunnel_status(self.handle), status >= 300 {
                // Repeating a refused login could lock its account.
                let remedy = status == 407 ? "; check the user and password in its URL" : ""
                error = TransferError(
                    "the proxy answers CONNECT with status \(status)\(remedy)", isLasting: status == 407)
            }
            error.reason += self.request.proxy.note
            throw error
        }
        guard code == CURLE_OK || self.request.cutsLongResponse else {
            throw TransferError("the response has more than \(self.request.responseBytesMax) bytes", isLasting: true)
        }
        let body = ByteSlice(storage: self.body, start: 0, count: self.bodyCount)
        var response = WebResponse(status: apus_curl_status(self.handle), headers: self.headers, body: body)
        let pause = apus_curl_retry_after(self.handle)
        response.retryAfterSeconds = pause > 0 ? pause : nil
        return response
    }

    private static func error(_ code: CURLcode) -> TransferError {
        let remedy = code == CURLE_SSL_CONNECT_ERROR ? "; for a server without TLS, write http://" : ""
        var error = TransferError(String(cString: curl_easy_strerror(code)) + remedy)
        error.concernsAuthorities = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE
        error.isLasting = error.concernsAuthorities
        return error
    }

    // MARK: Options

    /// Sets options with numbers.
    func set(_ numbers: KeyValuePairs<CURLoption, Int>) throws(TransferError) {
        for (option, number) in numbers { try Self.check(apus_curl_set_number(self.handle, option, number)) }
    }

    private func set(_ texts: KeyValuePairs<CURLoption, String>) throws(TransferError) {
        for (option, text) in texts { try Self.check(apus_curl_set_text(self.handle, option, text)) }
    }

    private static func check(_ code: CURLcode) throws(TransferError) {
        guard code == CURLE_OK else { throw TransferError("libcurl refuses an option: \(Self.error(code).reason)") }
    }

    private func setOptions() throws(TransferError) {
        try self.set([
            CURLOPT_URL: self.request.url,
            CURLOPT_CUSTOMREQUEST: self.request.method,
            CURLOPT_PROTOCOLS_STR: "http,https",
            CURLOPT_USERAGENT: "apus/\(ApusVersion.current)",
            // With both set, even to empty texts, libcurl ignores the environment.
            CURLOPT_PROXY: self.request.proxy.url,
            CURLOPT_NOPROXY: self.request.proxy.exempt,
        ])
        try self.set([
            CURLOPT_NOSIGNAL: 1,
            CURLOPT_HTTP_VERSION: Int(CURL_HTTP_VERSION_1_1),
            CURLOPT_SUPPRESS_CONNECT_HEADERS: 1,
            // Zero would mean no limit.
            CURLOPT_TIMEOUT_MS: Int(min(max(self.request.timeout.milliseconds, 1), Int64(Int32.max))),
        ])
    }

    private func setAuthorities() throws(TransferError) {
        switch self.request.authorities {
        case .system:
            guard let path = Self.bundledAuthorities else { return }
            try self.set([CURLOPT_CAINFO: path])
        case .file(let path): try self.set([CURLOPT_CAINFO: path])
        case .text(var text):
            let code = text.withUTF8 { bytes in
                let start = UnsafeMutableRawPointer(mutating: bytes.baseAddress)
                var blob = curl_blob(data: start, len: bytes.count, flags: UInt32(CURL_BLOB_COPY))
                return apus_curl_set_pointer(self.handle, CURLOPT_CAINFO_BLOB, &blob)
            }
            try Self.check(code)
        }
        // The system's directory of authorities would apply as well. A build without such a directory refuses the option.
        apus_curl_set_pointer(self.handle, CURLOPT_CAPATH, nil)
    }

    private func setHeaders() throws(TransferError) {
        // Waiting for `100 Continue` would add a round trip to every body.
        for line in self.request.headers.map({ "\($0): \($1)" }) + ["Expect:"] {
            guard let list = curl_slist_append(self.headerList, line) else { throw Self.error(CURLE_OUT_OF_MEMORY) }
            self.headerList = list
        }
        apus_curl_set_pointer(self.handle, CURLOPT_HTTPHEADER, self.headerList)
    }

    // MARK: Callbacks

    private func setCallbacks() {
        for option in [CURLOPT_HEADERDATA, CURLOPT_WRITEDATA, CURLOPT_READDATA, CURLOPT_SEEKDATA] {
            apus_curl_set_pointer(self.handle, option, Unmanaged.passUnretained(self).toOpaque())
        }
        apus_curl_set_stream(self.handle, CURLOPT_HEADERFUNCTION) { bytes, _, count, context in
            Transfer.of(context).receiveHeader(UnsafeRawBufferPointer(start: bytes, count: count)) ? count : 0
        }
        apus_curl_set_stream(self.handle, CURLOPT_WRITEFUNCTION) { bytes, _, count, context in
            Transfer.of(context).receiveBody(UnsafeRawBufferPointer(start: bytes, count: count)) ? count : 0
        }
        guard self.request.body != nil else { return }
        apus_curl_set_stream(self.handle, CURLOPT_READFUNCTION) { bytes, size, count, context in
            Transfer.of(context).sendBody(into: UnsafeMutableRawBufferPointer(start: bytes, count: size * count))
        }
        apus_curl_set_upload(self.handle, Int64(self.requestBytes)) { context, offset, _ in
            Transfer.of(context).sent = (0, 0)
            return offset == 0 ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_FAIL
        }
    }

    private static func of(_ context: UnsafeMutableRawPointer?) -> Transfer {
        guard let context else { preconditionFailure("every callback has a context") }
        return Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue()
    }

    private func sendBody(into room: UnsafeMutableRawBufferPointer) -> Int {
        guard let parts = self.request.body, let target = room.baseAddress else { return 0 }
        var filled = 0
        while filled < room.count, self.sent.part < parts.count {
            let part = parts[self.sent.part]
            let count = min(part.count - self.sent.bytes, room.count - filled)
            (target + filled).copyMemory(from: part.pointer + self.sent.bytes, byteCount: count)
            filled += count
            self.sent.bytes += count
            if self.sent.bytes == part.count { self.sent = (self.sent.part + 1, 0) }
        }
        if filled > 0 { self.hasMoved = true }
        return filled
    }

    /// - Returns: false if the headers are too long.
    private func receiveHeader(_ line: UnsafeRawBufferPointer) -> Bool {
        self.hasMoved = true
        self.headerBytes += line.count
        if let colon = line.firstIndex(of: UInt8(ascii: ":")) {
            let name = String(decoding: line[..<colon], as: UTF8.self).lowercased()
            self.headers[name] = String(decoding: line[(colon + 1)...], as: UTF8.self).trimmed
        }
        return self.headerBytes <= Self.headerBytesMax
    }

    /// - Returns: false if the body is too long.
    private func receiveBody(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let filter = self.request.filter else { return self.keep(bytes) }
        return filter(Array(bytes)).withUnsafeBytes { self.keep($0) }
    }

    private func keep(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let source = bytes.baseAddress else { return true }
        let count = min(bytes.count, self.request.responseBytesMax - self.bodyCount)
        let needed = self.bodyCount + count
        if needed > self.body.capacity {
            // With the announced length, the body is written once and never moved.
            let announced = self.headers["content-length"].flatMap { Int($0) } ?? 0
            let larger = ByteStorage(
                toFill: min(announced >= needed ? announced : needed * 2, self.request.responseBytesMax))
            larger.base.copyMemory(from: self.body.base, byteCount: self.bodyCount)
            self.body = larger
        }
        (self.body.base + self.bodyCount).copyMemory(from: source, byteCount: count)
        self.bodyCount = needed
        self.hasMoved = true
        return count == bytes.count
    }
}
