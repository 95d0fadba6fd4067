import Core
import Foundation
import Messages
import Synchronization
import Wire

/// The last frames that were sent, so that a failure can be reproduced.
///
/// The file contains a line for each frame: the index of the port in the cluster, a space, and the bytes in
/// hexadecimal.
final class FrameJournal: Sendable {
    private struct Entry {
        let port: Int
        let frame: ByteSlice
    }

    private struct State {
        var entries: [Entry] = []
        var next = 0
        var count = 0
        var totals: [APIKey: Total] = [:]
    }

    private struct Total {
        var sent = 0
        var answered = 0
    }

    private let state = Mutex(State())
    private static let keptMax = 3000

    /// The number of frames sent so far.
    var count: Int { self.state.withLock { $0.count } }

    /// How many requests of each API were sent, and how many of them were answered.
    var totals: String {
        let totals = self.state.withLock { $0.totals }
        return totals.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.sent)/\($0.value.answered)" }
            .joined(separator: ", ")
    }

    func answered(_ api: APIKey) {
        self.state.withLock { $0.totals[api, default: Total()].answered += 1 }
    }

    /// Notes a request of `api` that is sent to `port`.
    func add(_ frame: ByteSlice, _ api: APIKey, port: Int) {
        self.state.withLock { state in
            state.count += 1
            state.totals[api, default: Total()].sent += 1
            let entry = Entry(port: port, frame: frame)
            if state.entries.count < Self.keptMax {
                state.entries.append(entry)
            } else {
                state.entries[state.next] = entry
                state.next = (state.next + 1) % Self.keptMax
            }
        }
    }

    /// Writes the frames in the order in which they were sent. Port indexes are relative to `firstPort`.
    func write(to path: String, firstPort: Int) throws {
        let entries = self.state.withLock { Array($0.entries[$0.next...] + $0.entries[..<$0.next]) }
        var text: [UInt8] = []
        for entry in entries {
            text += Array("\(entry.port - firstPort) \(String(hexadecimalOf: entry.frame.array))\n".utf8)
        }
        try Data(text).write(to: URL(fileURLWithPath: path))
    }

    /// Reads the frames and their ports from a file created by `write`.
    static func read(_ path: String, firstPort: Int) throws -> [(port: Int, frame: ByteSlice)] {
        let text = try String(contentsOfFile: path, encoding: .utf8)
        return text.split(separator: "\n").compactMap { line in
            let parts = line.split(separator: " ")
            guard parts.count == 2, let place = Int(parts[0]) else { return nil }
            let digits = parts[1].utf8.map { $0 > 57 ? $0 &- 87 : $0 &- 48 }
            let bytes = stride(from: 0, to: digits.count - 1, by: 2).map { digits[$0] << 4 | digits[$0 + 1] & 15 }
            return (firstPort + place, ByteSlice(bytes))
        }
    }
}
