import Simulation
import Testing

struct SeedChoiceTests {
    @Test("chooses the seeds that add the most, and all that have a rare workload")
    func choice() {
        let workloads: [Set<String>] = [["a"], ["a", "b"], ["b"], [], ["a", "b"], ["a", "rare"], ["a", "b"]]
        let choice = SeedChoice(from: 0...6, each: 2) { workloads[Int($0)] }
        #expect(choice.seedsByWorkload == ["a": [1, 4, 5], "b": [1, 4], "rare": [5]])
        #expect(choice.seeds == [1, 4, 5])
    }
}
