import Core
import Glibc
import Metadata
import Synchronization

// What one decision costs that a produce request needs, with few and with many ACLs: first as a connection that asks
// again sees it, then as one that asks for the first time does.

/// The way of a decision as `AccessControl` goes it: the newest list behind one lock, the recent decisions behind another.
final class Caller: Sendable {
    private let list: Mutex<AccessControlList>
    private let recent = Mutex(RecentDecisions())
    private let authorizer = Authorizer(
        superUsers: [Principal(type: "User", name: "admin")], allowsWithoutEntries: false)
    private let subject: Authorizer.Subject

    init(_ list: AccessControlList, subject: Authorizer.Subject) {
        self.list = Mutex(list)
        self.subject = subject
    }

    func mayWrite(_ topic: String) -> Bool {
        let stamp = self.list.withLock { $0.stamp }
        if let known = self.recent.withLock({ $0.operations(on: .topic, topic, under: stamp) }) {
            return known.allows(.write)
        }
        let allowed = self.decide(topic)
        self.recent.withLock { $0.remember(allowed, on: .topic, topic, under: stamp) }
        return allowed.allows(.write)
    }

    func decide(_ topic: String) -> OperationSet {
        self.authorizer.operations(allowedTo: self.subject, on: .topic, topic, in: self.list.withLock { $0 })
    }
}

/// ACLs of many principals on many topics, one in ten with a prefix, and one that lets `User:app` write to its topic.
func list(count: Int) -> AccessControlList {
    var entries = (0..<count).map { number in
        AccessControlEntry(
            resourceType: .topic, resourceName: "team-\(number % 500).topic-\(number)",
            patternType: number % 10 == 0 ? .prefixed : .literal, principal: "User:service-\(number % 1000)", host: "*",
            operation: .read, permission: .allow)
    }
    entries.append(
        AccessControlEntry(
            resourceType: .topic, resourceName: "orders", patternType: .literal, principal: "User:app", host: "*",
            operation: .write, permission: .allow))
    return AccessControlList(entries)
}

/// CPU time of this thread: other processes on the machine do not count.
func processorTime() -> Int {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return time.tv_sec * 1_000_000_000 + time.tv_nsec
}

/// CPU time of one round.
func nanoseconds(_ rounds: Int, _ body: () -> Bool) -> Int {
    var allowed = 0
    let start = processorTime()
    for _ in 0..<rounds where body() { allowed += 1 }
    let spent = processorTime() - start
    precondition(allowed == rounds, "the benchmark's caller may write")
    return spent / rounds
}

guard let host = HostAddress("10.0.0.7") else { preconditionFailure("a numeric address") }
let subject = Authorizer.Subject(principal: Principal(type: "User", name: "app"), host: host)
print("ACLs     known decision   new decision")
for count in [10, 1_000, 10_000, 100_000] {
    let caller = Caller(list(count: count), subject: subject)
    let known = (0..<5).map { _ in nanoseconds(1_000_000) { caller.mayWrite("orders") } }.min() ?? 0
    let new = (0..<5).map { _ in nanoseconds(100_000) { caller.decide("orders").allows(.write) } }.min() ?? 0
    func padded(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(0, width - text.count))
    }
    print("\(padded("\(count)", 8)) \(padded("\(known) ns", 16)) \(new) ns")
}
