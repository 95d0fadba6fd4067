package import API
import Administration
import Client
import Core
import Metadata
import Serving
import Synchronization
import System

/// Carries the settled letters of a pass from one HTTP request to the next. A request that finds none reads them again.
final class KeptSearches: Sendable {
    private struct Entry: Sendable {
        let account: Account
        let group: String
        let cursor: String
        let expiry: Instant
        let settled: SettledLetters
    }

    /// The oldest comes first.
    private let entries = Mutex<[Entry]>([])

    /// Each entry can hold many jobs. A request whose entry was dropped searches the dead-letter topic again.
    private static let countMax = 4
    /// Short, because an entry is wrong once the topic is cut or created again.
    private static let lifetime = Interval.seconds(10)

    func redrive(_ order: RedriveOrder, of queue: DeadLetterQueue, for account: Account) async throws -> RedriveResult {
        let result = try await queue.redrive(self.resume(order, of: queue.group, for: account, now: queue.now))
        guard let next = result.next else { return result }
        let expiry: Instant = self.keep(next, of: queue.group, for: account, now: queue.now)
        // The caller may never come back for it.
        let loop = queue.client.admin.cluster.loop
        loop.execute { _ = loop.schedule(at: expiry) { self.expire(at: expiry) } }
        return result
    }

    func expire(at now: Instant) {
        self.entries.withLock { entries in entries.removeAll { $0.expiry <= now } }
    }

    /// - Returns: when the search expires.
    func keep(_ next: LetterCursor, of group: String, for account: Account, now: Instant) -> Instant {
        let expiry: Instant = now + Self.lifetime
        let new = Entry(account: account, group: group, cursor: next.text, expiry: expiry, settled: next.settled)
        self.entries.withLock { entries in
            if entries.count == Self.countMax { entries.removeFirst() }
            entries.append(new)
        }
        return expiry
    }

    /// The order with the search that was kept for its cursor. Only one request gets it.
    func resume(_ order: RedriveOrder, of group: String, for account: Account, now: Instant) -> RedriveOrder {
        self.expire(at: now)
        let cursor: String? = order.cursor?.text
        let kept = self.entries.withLock { entries -> SettledLetters? in
            let index: Int? = entries.lastIndex { (entry: Entry) -> Bool in
                entry.account == account && ExactText(entry.group) == ExactText(group) && entry.cursor == cursor
            }
            guard let index else { return nil }
            return entries.remove(at: index).settled
        }
        var step = order
        if let kept { step.cursor?.settled = kept }
        return step
    }
}

/// Lists the dead letters of a share group, and sends them back.
struct RedriveRoutes: Sendable {
    let threads: SearchThreads
    /// Each running call holds a window of letters and a batch of jobs, so the turns limit the memory of an account.
    let turns = AccountTurns()
    let searches = KeptSearches()

    var all: [Route] { [self.list, self.redrive] }

    private static let letterID: Input<LetterID> = Input<String>.text(1...300).map { text throws(APIError) in
        guard let id = LetterID(text: text) else { throw APIError.invalid("must be an id from the list, such as 0:17") }
        return id
    }

    private var list: Route {
        Route(.get, "/apus/v1/group/dead-letters", id: "listDeadLetters", tag: "Groups", "List dead letters.") { r in
            r.discussion =
                "Repeat the request with the cursor of its response until that is null, also after an empty page."
            let id = r.groupID()
            let cursor = r.query("cursor", optional: LetterCursor.input)
            let limit = r.query("limit", Input<Int>.int(1...1000), default: 100, "The most letters; default: 100.")
            let search = r.query(
                "search", optional: Input<String>.text(1...255), "Only jobs with this text in their key or value.")
            return r.returns(DeadLetterPage.output) { call in
                try await self.turns.run(for: call.caller.account) {
                    try await self.queue(call[id], call)
                        .list(from: call[cursor], limit: call[limit], containing: call[search])
                }
            }
        }
    }

    private var redrive: Route {
        Route(.post, "/apus/v1/group/redrive", id: "redriveLetters", tag: "Groups", "Send dead letters back.") { r in
            r.discussion = "With all, repeat the request with the cursor of its response until that is null."
            let id = r.groupID()
            let letters = r.field("letters", optional: Self.letterID.list(1...RedriveOrder.lettersMax), "Their ids.")
            let isAll = r.field("all", .bool, default: false)
            let cursor = r.field("cursor", optional: LetterCursor.input)
            let trusts = r.field(
                "trust_letters", .bool, default: false, "Also send jobs that their topic does not confirm.")
            let allowsDuplicates = r.field(
                "allow_duplicates", .bool, default: false, "Also send jobs that an earlier redrive may have sent.")
            let discards = r.field("discard", .bool, default: false, "Only remove the letters from the list.")
            r.authorize { call in try call.require(.describe, on: .group, call[id]) }
            return r.returns(RedriveResult.output) { call in
                var order = RedriveOrder()
                order.letters = call[letters]
                order.cursor = call[cursor]
                order.trustsLetters = call[trusts]
                order.allowsDuplicates = call[allowsDuplicates]
                order.discards = call[discards]
                guard call[isAll] == (order.letters == nil) else {
                    throw APIError.invalid("give either letters or all", field: "letters")
                }
                guard call[isAll] || order.cursor == nil else { throw APIError.invalid("needs all", field: "cursor") }
                return try await self.turns.run(for: call.caller.account) { [order] in
                    try await self.searches.redrive(order, of: self.queue(call[id], call), for: call.caller.account)
                }
            }
        }
    }

    private func queue(_ group: String, _ call: Call) -> DeadLetterQueue {
        var queue = DeadLetterQueue(group: group, admin: call.admin)
        queue.client.pool = (threads: self.threads, account: call.caller.account)
        return queue
    }
}

extension DeadLetterPage {
    /// The JSON of the route and of the command.
    package static let output: Output<DeadLetterPage> = .object("DeadLetterPage") { o in
        let letter = Output<ListedLetter>.object("DeadLetter") { o in
            o.field(
                "id", .string, "PARTITION:OFFSET in the dead-letter topic, or TOPIC:PARTITION:OFFSET of a kept job."
            ) { $0.id.description }
            o.field("partition", .partition) { $0.id.partition }
            o.field("offset", .offset) { $0.id.offset }
            o.field("time", .time.orNull, "Null for a kept job.") { $0.time == Timestamp.none ? nil : $0.time }
            o.field("source_topic", .string) { $0.source.topic }
            o.field("source_partition", .partition) { $0.source.partition }
            o.field("source_offset", .offset) { $0.sourceOffset }
            o.field("delivery_count", .int32.orNull) { $0.deliveryCount }
            o.field("cause", .string) { $0.cause }
            o.field("key", FoundRecord.Bytes.output.orNull, "Of the job, cut at 1 KiB.") { $0.job?.key }
            o.field("value", FoundRecord.Bytes.output.orNull) { $0.job?.value }
            o.field("has_copy", .bool, "Whether the letter contains the job.") { $0.hasCopy }
            o.field("interrupted", .bool, "A redrive has begun to send it, and has not finished.") {
                $0.isInterrupted
            }
        }
        o.field("topic", .string.orNull, "Null if the group has no dead-letter topic, and keeps its failed jobs.") {
            $0.topic
        }
        o.field("data", letter.list, "By partition and offset.") { $0.letters }
        o.field("unread", .int, "The jobs that could not be read. They have no key or value, and match no search.") {
            $0.unreadCount
        }
        o.field("cursor", .string.orNull) { $0.next?.text }
    }
}

extension RedriveResult {
    /// The JSON of the route and of the command.
    package static let output: Output<RedriveResult> = .object("RedriveResult") { o in
        let failure = Output<(id: LetterID, reason: String)>.object("RedriveFailure") { o in
            o.field("id", .string) { $0.id.description }
            o.field("reason", .string) { $0.reason }
        }
        o.field("done", .int, "The letters that were sent back or discarded.") { $0.doneCount }
        o.field("skipped", .int, "The chosen ids that had left the list before.") { $0.skippedCount }
        o.field("failed", .int, "The letters that stay in the list, and unknown ids.") { $0.failedCount }
        o.field("failures", failure.list, "The first 200 of those.") { $0.failures }
        o.field("cursor", .string.orNull) { $0.next?.text }
    }
}
