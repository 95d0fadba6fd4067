import Synchronization

extension ObjectStore {
    /// Opens the store in a directory. It does not touch the directory, which may be missing for now.
    ///
    /// See `ObjectDirectory` for the parameters.
    ///
    /// - Throws: if its threads cannot be created.
    package static func directory(
        _ root: String, anchor: String? = nil, swept: ObjectDirectory.SweepReport? = nil
    ) throws(SystemError) -> ObjectStore {
        let directory = ObjectDirectory(root: root, anchor: anchor, files: PosixFileSystem(), swept: swept)
        return ObjectStore(name: root, backend: try DirectoryBackend(directory))
    }
}

/// Runs the requests to a directory on threads of their own, so that a share that hangs never holds a disk thread.
private final class DirectoryBackend: ObjectStoreBackend {
    private let directory: ObjectDirectory
    /// By lane.
    private let pools: [BlockingPool]
    private let isStopped = Atomic(false)

    init(_ directory: ObjectDirectory) throws(SystemError) {
        self.directory = directory
        self.pools = try ObjectLane.allCases.map { lane throws(SystemError) in
            try BlockingPool(
                threadCount: lane.width, name: "store-\(lane.rawValue)", isBackground: lane.isBackground,
                startsOnDemand: true)
        }
    }

    func perform(_ request: ObjectRequest, lane: ObjectLane, completion: @escaping Completion) {
        let isQueued = self.pools[lane.rawValue].submit {
            if !self.isStopped.load(ordering: .relaxed) { completion(self.directory.perform(request), 1) }
        }
        if isQueued { return }
        completion(.failure(ObjectStoreError(.retriable, key: request.subject, "too many requests are waiting")), 0)
    }

    func stop() {
        self.isStopped.store(true, ordering: .relaxed)
        for pool in self.pools { pool.stopWithoutWaiting() }
    }
}

extension BlockingPool {
    /// Stops a pool whose threads may hang with a store.
    package func stopWithoutWaiting() {
        do {
            _ = try WorkerThread(name: "store-stop") { self.stop() }
        } catch {
            // The idle threads end with the process.
            return
        }
    }
}
