import Core

/// The messages of SCRAM (RFC 5802, section 7): attributes with one-letter names, separated by commas.
enum ScramMessage {
    /// The maximum size of a client's message. User names and nonces are short.
    static let bytesMax = 4096

    /// The first message of the client: `n,,n=user,r=nonce`.
    struct ClientFirst: Hashable {
        var user: String
        /// The authorization id; nil if there is none.
        var authorizationID: String?
        var nonce: [UInt8]
        /// The header before the message: `n,,`.
        var header: [UInt8]
        /// The message without the header.
        var bare: [UInt8]
        /// Optional attributes, such as `tokenauth`.
        var extensions: [String: String]

        /// Returns nil if `bytes` are invalid or require channel binding, which is not supported.
        init?(_ bytes: [UInt8]) {
            guard bytes.count <= ScramMessage.bytesMax, !String(decoding: bytes, as: UTF8.self).hasTooManyMarks else {
                return nil
            }
            let parts = ScramMessage.parts(of: bytes)
            guard parts.count >= 4, parts[0].elementsEqual([UInt8(ascii: "n")]) else { return nil }
            if !parts[1].isEmpty {
                guard let text = ScramMessage.value("a", parts[1]), let name = ScramMessage.name(text) else {
                    return nil
                }
                self.authorizationID = name
            }
            guard let text = ScramMessage.value("n", parts[2]), let user = ScramMessage.name(text),
                let nonce = ScramMessage.value("r", parts[3]), ScramMessage.isNonce(nonce),
                let extensions = ScramMessage.extensions(parts[4...])
            else { return nil }
            self.user = user
            self.nonce = Array(nonce)
            self.header = Array(bytes[..<parts[2].startIndex])
            self.bare = Array(bytes[parts[2].startIndex...])
            self.extensions = extensions
        }
    }

    /// The last message of the client: `c=biws,r=nonce,p=proof`.
    struct ClientFinal: Hashable {
        /// The header of the first message, which the client repeats.
        var binding: [UInt8]
        var nonce: [UInt8]
        var proof: [UInt8]
        /// The message before the proof, without the comma.
        var withoutProof: [UInt8]

        init?(_ bytes: [UInt8]) {
            guard bytes.count <= ScramMessage.bytesMax else { return nil }
            let parts = ScramMessage.parts(of: bytes)
            guard parts.count >= 3, let last = parts.last, let binding = ScramMessage.value("c", parts[0]),
                let header = Base64.decode(binding), let nonce = ScramMessage.value("r", parts[1]),
                ScramMessage.isNonce(nonce), ScramMessage.extensions(parts[2..<parts.count - 1]) != nil,
                let text = ScramMessage.value("p", last), let proof = Base64.decode(text)
            else { return nil }
            self.binding = header
            self.nonce = Array(nonce)
            self.proof = proof
            self.withoutProof = Array(bytes[..<(last.startIndex - 1)])
        }
    }

    /// The challenge of the server: `r=nonce,s=salt,i=iterations`.
    struct ServerFirst: Hashable {
        var nonce: [UInt8]
        var salt: [UInt8]
        var iterations: Int32

        init(nonce: [UInt8], salt: [UInt8], iterations: Int32) {
            self.nonce = nonce
            self.salt = salt
            self.iterations = iterations
        }

        init?(_ bytes: [UInt8]) {
            let parts = ScramMessage.parts(of: bytes)
            guard parts.count >= 3, let nonce = ScramMessage.value("r", parts[0]), ScramMessage.isNonce(nonce),
                let text = ScramMessage.value("s", parts[1]), let salt = Base64.decode(text),
                let count = ScramMessage.value("i", parts[2]),
                let iterations = Int32(String(decoding: count, as: UTF8.self))
            else { return nil }
            self.init(nonce: Array(nonce), salt: salt, iterations: iterations)
        }

        var bytes: [UInt8] {
            var bytes: [UInt8] = []
            bytes.reserveCapacity(self.nonce.count + 2 * self.salt.count + 24)
            bytes += "r=".utf8
            bytes += self.nonce
            bytes += ",s=".utf8
            bytes += Base64.encode(self.salt)
            bytes += ",i=\(self.iterations)".utf8
            return bytes
        }
    }

    // MARK: Parts

    /// The parts between the commas, including empty ones.
    private static func parts(of bytes: [UInt8]) -> [ArraySlice<UInt8>] {
        bytes.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
    }

    static func value(_ attribute: Unicode.Scalar, _ part: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        guard part.count > 2, part.first == UInt8(ascii: attribute), part[part.startIndex + 1] == UInt8(ascii: "=")
        else {
            return nil
        }
        return part[(part.startIndex + 2)...]
    }

    /// Whether the text is visible ASCII. Commas were already removed.
    private static func isNonce(_ text: ArraySlice<UInt8>) -> Bool {
        !text.isEmpty && text.allSatisfy { (0x21...0x7E).contains($0) }
    }

    /// Decodes a user name in which commas and equal signs are encoded as `=2C` and `=3D`.
    static func name(_ text: ArraySlice<UInt8>) -> String? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count)
        var rest = text
        while let byte = rest.popFirst() {
            guard byte != 0 else { return nil }
            guard byte == UInt8(ascii: "=") else {
                bytes.append(byte)
                continue
            }
            switch String(decoding: rest.prefix(2), as: UTF8.self) {
            case "2C": bytes.append(UInt8(ascii: ","))
            case "3D": bytes.append(UInt8(ascii: "="))
            default: return nil
            }
            rest = rest.dropFirst(2)
        }
        return bytes.count <= self.bytesMax ? String(validating: bytes, as: UTF8.self) : nil
    }

    /// Encodes `name` for a message.
    static func escaped(_ name: String) -> [UInt8] {
        name.utf8.flatMap { byte -> [UInt8] in
            switch byte {
            case UInt8(ascii: ","): Array("=2C".utf8)
            case UInt8(ascii: "="): Array("=3D".utf8)
            default: [byte]
            }
        }
    }

    private static func extensions(_ parts: ArraySlice<ArraySlice<UInt8>>) -> [String: String]? {
        var extensions: [String: String] = [:]
        for part in parts {
            guard let separator = part.firstIndex(of: UInt8(ascii: "=")), separator > part.startIndex,
                separator < part.endIndex - 1, part[..<separator].allSatisfy(self.isLetter),
                let value = String(validating: part[(separator + 1)...], as: UTF8.self)
            else { return nil }
            extensions[String(decoding: part[..<separator], as: UTF8.self)] = value
        }
        return extensions
    }

    private static func isLetter(_ byte: UInt8) -> Bool {
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
    }
}
