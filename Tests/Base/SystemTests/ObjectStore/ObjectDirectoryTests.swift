import Core
import SimulatedStorage
import Synchronization
import System
import Testing

@Suite("The store in a directory")
struct ObjectDirectoryTests {
    private let files = SimulatedFileSystem()
    private let parts = [ByteSlice([1, 2]), ByteSlice([3])]

    init() throws {
        try self.files.createDirectory("/store")
        try self.files.synchronizeDirectory("/")
    }

    /// The store as a new process sees it.
    private func open(anchor: String? = nil) -> ObjectDirectory {
        ObjectDirectory(root: "/store", anchor: anchor, files: MovingFiles(self.files))
    }

    private func code(_ request: ObjectRequest, _ store: ObjectDirectory) -> ObjectStoreError.Code? {
        if case .failure(let error) = store.perform(request) { error.code } else { nil }
    }

    @Test("after a power loss at any step, an object is whole or absent, and whole if its put has succeeded")
    func powerLoss() throws {
        for step in 0..<150 {
            let key = "topics/\(step)/a"
            self.files.crash(afterOperations: step / 6)
            let isStored = self.code(.put(key: key, parts: self.parts), self.open()) == nil
            self.files.restartAfterPowerLoss(seed: UInt64(step))
            let found = self.open().perform(.get(key: key, range: nil)).map(\.bytes.array)
            #expect(found == .success([1, 2, 3]) || (!isStored && found == .failure(.missing(key))), "step \(step)")
        }
    }

    @Test("listings ascend across folders, ranges are shortened, and a delete removes empty folders")
    func operations() throws {
        let store = self.open()
        for key in ["a/b/c", "a/b-c", "a/d/e", "b"] { _ = try store.perform(.put(key: key, parts: self.parts)).get() }
        _ = try self.files.open("/store/a/.nfs01", .createNew)
        func listed(_ request: ObjectRequest) throws -> [String] { try store.perform(request).get().entries.map(\.key) }
        #expect(try listed(.list(prefix: "", after: nil)) == ["a/b-c", "a/b/c", "a/d/e", "b"])
        #expect(try listed(.list(prefix: "a/b", after: "a/b-c")) == ["a/b/c"])
        #expect(try listed(.list(prefix: "a/b", after: nil, countMin: 1)) == ["a/b-c", "a/b/c"])
        _ = try store.perform(.put(key: "b2", parts: [])).get()
        let first = try store.perform(.list(prefix: "b", after: nil, countMin: 1)).get()
        #expect(first.entries == [ObjectEntry(key: "b", size: 3)])
        func bytes(_ range: Range<Int>) throws -> [UInt8] {
            try store.perform(.get(key: "b", range: range)).get().bytes.array
        }
        #expect(try bytes(1..<9) == [2, 3])
        #expect(try bytes(5..<9).isEmpty)
        #expect(self.code(ObjectRequest.delete(keys: ["a/b/c", "absent/key"]), store) == nil)
        #expect(try listed(.folders(prefix: "a/")) == ["a/d/"])
    }

    @Test("a range has exactly its bytes, wherever it begins and ends in the blocks of the disk")
    func unalignedRanges() throws {
        let (store, bytes) = (self.open(), (0..<9000).map { UInt8($0 % 251) })
        _ = try store.perform(.put(key: "a", parts: [ByteSlice(bytes)])).get()
        let edges = [0, 1, 4095, 4096, 4097, 8192, 8999, 9000]
        for start in edges {
            for end in edges where end > start {
                #expect(
                    try store.perform(.get(key: "a", range: start..<end)).get().bytes.array == Array(bytes[start..<end])
                )
            }
        }
    }

    @Test("an unmounted directory is refused and never passes for an empty store")
    func unmounted() throws {
        let store = self.open(anchor: "identity/")
        #expect(self.code(.put(key: "a", parts: []), store) == .refused)
        #expect(self.code(.put(key: "identity/a", parts: []), store) == nil)
        try self.files.rename("/store", to: "/elsewhere")
        try self.files.createDirectory("/store")
        let requests: [ObjectRequest] = [
            .put(key: "identity/a", parts: []), .get(key: "a", range: nil), .list(prefix: "", after: nil),
            .delete(keys: ["a"]),
        ]
        #expect(requests.allSatisfy { self.code($0, store) == .refused })
        #expect(try self.files.list("/store").isEmpty)
    }

    @Test("only old files of interrupted puts are swept, and each is reported")
    func sweep() throws {
        try self.files.createDirectory("/store/.incoming")
        for (name, time) in [("1f", 0), ("2f", Int64.max), ("notes", 0), ("+1f", 0)] {
            let file = try self.files.open("/store/.incoming/\(name)", .createNew)
            try file.write([1, 2], at: 0)
            try file.setModified(time)
        }
        _ = try self.open().perform(.put(key: "a", parts: self.parts)).get()
        let reports = Mutex<[String]>([])
        let store = ObjectDirectory(root: "/store", files: MovingFiles(self.files)) { path, byteCount in
            reports.withLock { $0.append("\(path) \(byteCount)") }
        }
        _ = try store.perform(.put(key: "b", parts: self.parts)).get()
        #expect(reports.withLock { $0 } == ["/store/.incoming/1f 2"])
        #expect(try self.files.list("/store/.incoming").map(\.name).sorted() == ["+1f", "2f", "notes"])
    }

    @Test("an object that could not be read again is refused, and fails the health check")
    func tooLarge() throws {
        let (store, loop) = (SimulatedObjectStore(seed: 1) { _, _ in }.connect(), try EventLoop(name: "test"))
        let most = Array(repeating: ByteSlice([UInt8](repeating: 0, count: 1 << 20)), count: 2047)
        store.put("most", most, on: loop) { _ in }
        store.put("more", most + self.parts, on: loop) { _ in }
        #expect(store.status.pendingCount == 1 && store.status.refusesPuts)
        #expect(store.status.problem(at: loop.clock.monotonic)?.hasPrefix("cannot put more") == true)
    }

    @Test("a key cannot leave the store")
    func keys() {
        let keys: [String] = ["", "/a", "a/", "a//b", "../a", "a/.incoming", "a b", "a?b", "é"]
        let accepted = keys.filter { ObjectKey.isValid($0) }
        #expect(accepted.isEmpty)
    }

    @Test("a tiny put does not show that a full store has room again")
    func tinyPut() {
        var status = ObjectStoreStatus()
        let now = Instant(nanoseconds: 0)
        func put(_ bytes: Int, _ code: ObjectStoreError.Code?) -> Bool {
            status.began(at: now)
            let error = code.map { ObjectStoreError($0, key: "a", "full") }
            status.completed(.put, error: error, requests: 1, bytes: bytes, at: now)
            return status.refusesPuts
        }
        let refusals = [put(1000, .refused), put(40, nil), put(500, nil), put(40, .refused), put(0, nil)]
        #expect(refusals == [true, true, false, true, false])
    }

    @Test("a store has a problem when one operation keeps failing or when it hangs, but not after one failure")
    func status() {
        var status = ObjectStoreStatus()
        func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }
        func complete(_ operation: ObjectOperation, _ code: ObjectStoreError.Code?, at seconds: Int64) -> Bool {
            status.began(at: at(seconds))
            let error = code.map { ObjectStoreError($0, key: "a", "failed") }
            status.completed(operation, error: error, requests: 1, bytes: 0, at: at(seconds))
            return status.problem(at: at(seconds)) != nil
        }
        let problems = [
            complete(.put, .retriable, at: 0), complete(.put, .retriable, at: 2), complete(.get, .missing, at: 3),
            complete(.put, nil, at: 4),
        ]
        #expect(problems == [false, true, true, false])
        status.began(at: at(100))
        #expect(status.problem(at: at(105)) == nil && status.problem(at: at(110)) != nil)
        status.progressed(at: at(108))
        #expect(status.problem(at: at(117)) == nil && status.problem(at: at(118)) != nil)
    }
}

/// Adds renames between folders, which the simulated disk lacks. The new name is not flushed; the contents always are.
private final class MovingFiles: FileSystemPort, @unchecked Sendable {
    private let files: SimulatedFileSystem

    init(_ files: SimulatedFileSystem) { self.files = files }

    override func rename(_ source: String, to target: String) throws(FileSystemError) {
        let hidden = "\(Self.parent(of: target))/.moved"
        let file = try self.files.open(hidden, .createOrTruncate)
        try file.write(self.files.content(of: source) ?? [], at: 0)
        try file.synchronize()
        try self.files.rename(hidden, to: target)
        try self.files.remove(source)
    }

    override func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> OpenFile {
        try self.files.open(path, mode)
    }

    override func remove(_ path: String) throws(FileSystemError) { try self.files.remove(path) }

    override func createDirectory(_ path: String) throws(FileSystemError) { try self.files.createDirectory(path) }

    override func removeDirectory(_ path: String) throws(FileSystemError) { try self.files.removeDirectory(path) }

    override func synchronizeDirectory(_ path: String) throws(FileSystemError) {
        try self.files.synchronizeDirectory(path)
    }

    override func list(_ path: String) throws(FileSystemError) -> [Entry] { try self.files.list(path) }

    override func attributes(_ path: String) throws(FileSystemError) -> Attributes? { try self.files.attributes(path) }
}
