import Configuration
import Glibc

/// Finds ports for the listeners of a node, whose configs must name them before it starts.
///
/// A socket that is bound but does not listen holds each port until the process ends. The system then gives the port to
/// no other process that asks for a free one, while the node can still listen on it.
enum ReservedPort {
    /// Reserves `wanted` if no process listens on it, and otherwise any free port.
    static func take(preferring wanted: UInt16? = nil) throws(CommandFailure) -> UInt16 {
        guard let port = wanted.flatMap(self.reserve) ?? self.reserve(0) else {
            throw CommandFailure("cannot find a free port: \(String(cString: strerror(errno)))")
        }
        return port
    }

    private static func reserve(_ port: UInt16) -> UInt16? {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        var isOn: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, length) == 0 && getsockname(descriptor, $0, &length) == 0
            }
        }
        guard isBound else {
            close(descriptor)
            return nil
        }
        return UInt16(bigEndian: address.sin_port)
    }
}
