import CConsole

/// A file of the web console. The files are part of the program and contain no data of the cluster, so a server
/// delivers them without a login.
package struct ConsoleFile: Sendable {
    /// The value of the header `Content-Type`.
    package let contentType: String
    package let bytes: [UInt8]

    /// Finds the page at `/`, or a script, style sheet or image below `/console/`.
    ///
    /// - Parameter path: The path of a request without its query. It is compared whole, and never reaches a disk.
    package init?(path: String) {
        guard let file = Self.files[path] else { return nil }
        self = file
    }

    private init(name: String, bytes: [UInt8]) {
        self.bytes = bytes
        self.contentType =
            switch name.split(separator: ".").last {
            case "html": "text/html; charset=utf-8"
            case "js": "text/javascript; charset=utf-8"
            case "css": "text/css; charset=utf-8"
            case "svg": "image/svg+xml"
            default: preconditionFailure("the console's file \(name) has an unknown type")
            }
    }

    private static let files: [String: ConsoleFile] = {
        var files: [String: ConsoleFile] = [:]
        while let file = apus_console_file_at(files.count)?.pointee {
            let name = String(cString: file.path)
            let bytes = Array(UnsafeBufferPointer(start: file.bytes, count: file.size))
            files[name == "index.html" ? "/" : "/console/\(name)"] = ConsoleFile(name: name, bytes: bytes)
        }
        return files
    }()
}
