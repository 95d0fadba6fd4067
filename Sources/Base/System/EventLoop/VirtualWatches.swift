/// The sources that a virtual loop watches, and those that may be ready. Level-triggered like epoll.
struct VirtualWatches {
    private var sources: [Registration: any VirtualSource] = [:]
    private var candidates: [Registration] = []
    private var queued: Set<Registration> = []

    /// Whether a source has to be checked.
    var hasCandidates: Bool { !self.candidates.isEmpty }

    mutating func add(_ source: any VirtualSource, as registration: Registration) {
        self.sources[registration] = source
    }

    mutating func remove(_ registration: Registration) {
        self.sources[registration] = nil
    }

    subscript(registration: Registration) -> (any VirtualSource)? { self.sources[registration] }

    /// Checks the source in the next turn.
    mutating func mayBeReady(_ registration: Registration) {
        if self.queued.insert(registration).inserted { self.candidates.append(registration) }
    }

    /// The sources to check, in the order in which they were reported.
    mutating func takeCandidates() -> [Registration] {
        var taken: [Registration] = []
        swap(&taken, &self.candidates)
        self.queued.removeAll(keepingCapacity: true)
        return taken
    }
}
