import Client
import Core
import Testing

struct ClientClockTests {
    @Test("a sleep ends by the clock of the loop, or when its task is cancelled before or during it")
    func sleep() throws {
        try APICluster.run { api in
            let outcomes = try api.withKafka { kafka in
                let start = kafka.now
                // Longer than the test waits.
                let sleepers = (0..<2).map { _ in Task { try await kafka.sleep(for: .seconds(3600)) } }
                sleepers[0].cancel()
                try await kafka.sleep(for: .seconds(1))
                sleepers[1].cancel()
                var outcomes: [String] = []
                for sleeper in sleepers { outcomes.append((try? await sleeper.value) == nil ? "cancelled" : "slept") }
                return outcomes + ["\((kafka.now - start).milliseconds) ms"]
            }
            #expect(outcomes == ["cancelled", "cancelled", "1000 ms"])
        }
    }
}
