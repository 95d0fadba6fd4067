import Core
import TestSupport
import Testing

struct RandomHistoryTests {
    @Test(
        "After any events, ISR and ELR have all acknowledged records, and the log has all changes",
        arguments: 1...scaled(2, thorough: 20))
    func history(seed: Int) throws {
        var history = try RandomHistory(seed: UInt64(seed))
        do {
            try history.run(steps: 250)
        } catch {
            Issue.record("seed \(seed): \(error)")
        }
    }
}
