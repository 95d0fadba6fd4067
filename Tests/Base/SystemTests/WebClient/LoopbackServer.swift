import COpenSSL
import Glibc
import Synchronization
import System

/// An HTTP server on 127.0.0.1 that records its requests. Each connection has a thread.
final class LoopbackServer: Sendable {
    struct Request: Equatable, Sendable {
        /// Connections are numbered from 0.
        var connection: Int
        var line: String
        var headers: [String: String] = [:]
        var body = ""
    }

    /// Returns the whole response, or nil to stay silent.
    typealias Respond = @Sendable (Request) -> String?

    let url: String
    private let descriptor: Int32
    private let identity: ServerIdentity?
    private let respond: Respond
    private let received = Mutex<[Request]>([])
    private let acceptor = Mutex<WorkerThread?>(nil)

    /// - Parameter identity: nil for a server without TLS.
    init(identity: ServerIdentity? = nil, respond: @escaping Respond = { _ in response() }) throws {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isListening = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, size) == 0 && listen(descriptor, 16) == 0
                    && getsockname(descriptor, $0, &size) == 0
            }
        }
        guard isListening else { throw SystemError(number: errno, operation: "cannot listen") }
        self.url = "\(identity == nil ? "http" : "https")://127.0.0.1:\(address.sin_port.bigEndian)"
        self.descriptor = descriptor
        self.identity = identity
        self.respond = respond
        let acceptor = try WorkerThread(name: "test-accept") { self.acceptConnections() }
        self.acceptor.withLock { $0 = acceptor }
    }

    var requests: [Request] { self.received.withLock { $0 } }

    /// Connections end when their clients close them.
    func stop() {
        shutdown(self.descriptor, Int32(SHUT_RDWR))
        self.acceptor.withLock { $0 }?.join()
        close(self.descriptor)
    }

    private func acceptConnections() {
        // A client may close its connection before the response is written. The threads of connections inherit the mask.
        var signals = sigset_t()
        sigaddset(&signals, SIGPIPE)
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        for number in 0... {
            let connection = accept(self.descriptor, nil, nil)
            guard connection >= 0 else { return }
            _ = try? WorkerThread(name: "test-serve") {
                pthread_detach(pthread_self())
                self.serve(connection, number: number)
            }
        }
    }

    private func serve(_ connection: Int32, number: Int) {
        var stream = BIO_new_socket(connection, BIO_CLOSE)
        if let identity = self.identity { stream = BIO_push(BIO_new_ssl(identity.context, 0), stream) }
        defer { BIO_free_all(stream) }
        while let line = Self.line(from: stream) {
            var request = Request(connection: number, line: line)
            while let parts = Self.line(from: stream)?.split(separator: ": ", maxSplits: 1), parts.count == 2 {
                request.headers[parts[0].lowercased()] = String(parts[1])
            }
            let body = Self.bytes(request.headers["content-length"].flatMap { Int($0) } ?? 0, from: stream)
            request.body = String(decoding: body ?? [], as: UTF8.self)
            self.received.withLock { [request] in $0.append(request) }
            if let response = self.respond(request) { BIO_write(stream, response, Int32(response.utf8.count)) }
        }
    }

    private static func line(from stream: OpaquePointer?) -> String? {
        var line: [UInt8] = []
        while line.last != UInt8(ascii: "\n") {
            guard let next = self.bytes(1, from: stream) else { return nil }
            line += next
        }
        return String(decoding: line.dropLast(2), as: UTF8.self)
    }

    private static func bytes(_ count: Int, from stream: OpaquePointer?) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: count)
        var filled = 0
        while filled < count {
            let read = bytes[filled...].withUnsafeMutableBytes { BIO_read(stream, $0.baseAddress, Int32($0.count)) }
            guard read > 0 else { return nil }
            filled += Int(read)
        }
        return bytes
    }
}

/// A response as it is sent.
func response(_ status: Int = 200, headers: [String] = [], body: String = "") -> String {
    (["HTTP/1.1 \(status) Status", "Content-Length: \(body.utf8.count)"] + headers + ["", body]).joined(
        separator: "\r\n")
}

/// A key with a certificate that it has signed itself. It is never freed.
struct ServerIdentity: Sendable {
    /// As PEM text.
    let certificate: String
    private let contextAddress: UInt

    var context: OpaquePointer? { OpaquePointer(bitPattern: self.contextAddress) }

    init(host: String) {
        var key: OpaquePointer?
        let generator = EVP_PKEY_CTX_new_from_name(nil, "ED25519", nil)
        EVP_PKEY_keygen_init(generator)
        EVP_PKEY_keygen(generator, &key)
        let certificate = X509_new()
        let name = X509_get_subject_name(certificate)
        X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_FLAG, host, -1, -1, 0)
        X509_set_issuer_name(certificate, name)
        X509_gmtime_adj(X509_getm_notBefore(certificate), -86_400)
        X509_gmtime_adj(X509_getm_notAfter(certificate), 86_400)
        X509_set_pubkey(certificate, key)
        X509_sign(certificate, key, nil)
        let context = SSL_CTX_new(TLS_server_method())
        SSL_CTX_use_certificate(context, certificate)
        SSL_CTX_use_PrivateKey(context, key)
        self.contextAddress = UInt(bitPattern: context)
        let memory = BIO_new(BIO_s_mem())
        PEM_write_bio_X509(memory, certificate)
        var text = [UInt8](repeating: 0, count: 4096)
        let count = BIO_read(memory, &text, 4096)
        self.certificate = String(decoding: text.prefix(Int(count)), as: UTF8.self)
    }
}
