import Core
import Inspection
import Testing

@Suite("The delivery of notifications")
struct DeliveryTests {
    private static func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }

    private static func pending(_ receivers: [Receiver], subject: String = "s") -> PendingNotifications {
        let finding = Finding(
            Observation(check: "disk", subject: subject, severity: .warning, value: "v", cause: "c", remedy: "r"),
            since: 0)
        var pending = PendingNotifications()
        for receiver in receivers {
            pending.next[receiver.name] = Notification(receiver: receiver.name, findings: [finding], createdAt: 0)
        }
        return pending
    }

    @Test("doubles its pauses, follows Retry-After, and is not delayed by a receiver that hangs")
    func retries() throws {
        let receivers = ["hangs", "fails"].map { Receiver(name: $0, format: .webhook, isDefault: true) }
        var (scheduler, now, pauses) = (NotificationScheduler(), Self.at(0), [Int64]())
        for round in 0..<11 {
            let attempts = scheduler.dispatch(Self.pending(receivers), to: receivers, now: now, time: 0).attempts
            #expect(attempts.map(\.receiver.name) == (round == 0 ? ["hangs", "fails"] : ["fails"]))
            scheduler.finished(
                try #require(attempts.last), .failed(reason: "", retryAfter: round == 1 ? .seconds(77) : nil), now: now
            )
            let next = scheduler.dispatch(Self.pending(receivers), to: receivers, now: now, time: 0).next
            pauses.append((next - now).milliseconds / 1000)
            now = next
        }
        #expect(pauses == [1, 77, 4, 8, 16, 32, 64, 128, 256, 300, 300])
    }

    @Test("repeats firing findings to Alertmanager each minute, and keeps to the rate of DingTalk")
    func rates() throws {
        for (format, pause) in [(Receiver.Format.alertmanager, Interval.seconds(60)), (.dingtalk, .milliseconds(3100))]
        {
            let receivers = [Receiver(name: "r", format: format, isDefault: true)]
            var waiting = ["first", "second"].map { Self.pending(receivers, subject: $0) }
            for index in waiting.indices where format == .alertmanager {
                (waiting[index].firing, waiting[index].next) = (["r": []], [:])
            }
            var scheduler = NotificationScheduler()
            let attempts = scheduler.dispatch(waiting[0], to: receivers, now: Self.at(0), time: 0).attempts
            scheduler.finished(try #require(attempts.first), .delivered, now: Self.at(0))
            #expect(scheduler.dispatch(waiting[1], to: receivers, now: Self.at(1), time: 0).next == Self.at(0) + pause)
        }
    }

    @Test("messages about other findings pass one that the receiver refuses, and none passes one that has only failed")
    func passing() throws {
        let receivers = [Receiver(name: "r", format: .webhook, isDefault: true)]
        func attempts(status: Int) throws -> [Int] {
            var all = try ["a", "a", "b"].map { try #require(Self.pending(receivers, subject: $0).next["r"]) }
            all[1].findings[0].resolvedAt = 1
            var (queue, scheduler, order) = (all, NotificationScheduler(), [Int]())
            for hour in 0..<5 as Range<Int64> {
                var pending = PendingNotifications()
                (pending.next["r"], pending.later["r"]) = (queue.first, Array(queue.dropFirst()))
                let now = Self.at(3600 * hour)
                for attempt in scheduler.dispatch(pending, to: receivers, now: now, time: 0).attempts {
                    let isTaken = attempt.notification != all[0] || hour == 3
                    scheduler.finished(
                        attempt, PostOutcome(.webhook, status: isTaken ? 200 : status, body: [], retryAfter: nil),
                        now: now)
                    queue.removeAll { isTaken && $0 == attempt.notification }
                    order.append(all.firstIndex(of: attempt.notification) ?? -1)
                }
            }
            return order
        }
        #expect(try attempts(status: 413) == [0, 2, 0, 0, 1])
        #expect(try attempts(status: 503) == [0, 0, 0, 0, 1])
    }

    @Test(
        "a full message fits into the limit of DingTalk, whatever its names need in escapes",
        arguments: ["x", "\"", "&", "订"])
    func size(character: String) {
        let name = String(repeating: character, count: 1200)
        let seen = Observation(check: "lag", subject: name, severity: .warning, value: name, cause: name, remedy: name)
        let notification = Notification(
            receiver: "r", findings: (0..<50).map { _ in Finding(seen, since: 0) }, createdAt: 0)
        for format in [Receiver.Format.dingtalk, .slack] {
            let body = notification.body(format, clusterID: "c", at: 0).text
            #expect(body.utf8.count <= 20_000 && body.split(separator: "[WARNING]").count == 51)
        }
    }

    @Test("counts only a plain success")
    func outcomes() {
        let cases: [(Receiver.Format, Int, String)] = [
            (.webhook, 204, ""), (.dingtalk, 200, #"{"errcode":0}"#), (.webhook, 302, ""), (.slack, 429, ""),
            (.dingtalk, 200, #"{"errcode":1}"#), (.dingtalk, 200, "ok"),
        ]
        let delivered = cases.map { PostOutcome($0, status: $1, body: Array($2.utf8), retryAfter: nil) == .delivered }
        #expect(delivered == [true, true, false, false, false, false])
    }

    @Test("lets other messages pass one to which DingTalk objects", arguments: [310_000, 430_101, 460_101])
    func objection(code: Int) {
        let outcome = PostOutcome(.dingtalk, status: 200, body: Array(#"{"errcode":\#(code)}"#.utf8), retryAfter: nil)
        #expect(outcome == .refused(reason: "it answered with errcode \(code)"))
    }

    @Test("keeps a name on its line and without markup in Slack")
    func slack() {
        let pending = Self.pending(
            [Receiver(name: "r", format: .slack, isDefault: true)], subject: "<!here>\n[RESOLVED] &")
        let text = pending.next["r"]?.body(.slack, clusterID: "c", at: 0)["text"]?.string
        #expect(text?.split(separator: "\n")[1] == "[WARNING] &lt;!here&gt;\u{FFFD}[RESOLVED] &amp;: v")
    }
}
