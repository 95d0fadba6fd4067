import Glibc

/// A failed operation on a file or directory. The caller must determine what the file contains afterwards.
///
/// Equality compares the operation and the errno, not the path.
public struct FileSystemError: Error, Sendable, CustomStringConvertible {
    public enum Operation: String, Hashable, Sendable {
        case open, read, write, writeOut, truncate, synchronize, size, close
        case createDirectory, removeDirectory, synchronizeDirectory, list, rename, remove, attributes, lock, volume
    }

    public var operation: Operation
    /// The errno: `ENOENT`, `ENOSPC`, `EIO` ...
    public var errno: Int32
    public var path: String

    public init(_ operation: Operation, errno: Int32, path: String) {
        self.operation = operation
        self.errno = errno
        self.path = path
    }

    /// The process or the system has no descriptors left. The file and the disk are not affected.
    public var isForWantOfDescriptors: Bool { self.errno == EMFILE || self.errno == ENFILE }

    /// For example `cannot write /data/a: the disk is full (No space left on device)`.
    public var description: String { "cannot \(self.operation.verb) \(self.path): \(self.reason)" }

    /// The system's message, with an explanation where an operator needs one.
    private var reason: String {
        let text = String(cString: strerror(self.errno))
        switch self.errno {
        case ENOSPC: return "the disk is full (\(text))"
        case EDQUOT: return "the disk is full for this user (\(text))"
        case EIO: return "the disk reports a failure (\(text))"
        case EMFILE:
            return "the process has reached its limit of open files (\(text)); "
                + "raise the limit (ulimit -n, or LimitNOFILE with systemd) and restart the process"
        case ENFILE: return "the system has reached its limit of open files (\(text)); raise the sysctl fs.file-max"
        default: return text
        }
    }
}

extension FileSystemError.Operation {
    fileprivate var verb: String {
        switch self {
        case .open, .read, .write, .truncate, .close, .list, .rename, .remove, .lock: self.rawValue
        case .writeOut: "write"
        case .synchronize: "flush"
        case .size, .attributes: "inspect"
        case .createDirectory: "create the directory"
        case .removeDirectory: "remove the directory"
        case .synchronizeDirectory: "flush the directory"
        case .volume: "read the free space of"
        }
    }
}

extension FileSystemError: Hashable {
    public static func == (lhs: FileSystemError, rhs: FileSystemError) -> Bool {
        lhs.operation == rhs.operation && lhs.errno == rhs.errno
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(self.operation)
        hasher.combine(self.errno)
    }
}
