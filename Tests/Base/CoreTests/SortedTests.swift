import Core
import Testing

@Suite("Sorting that is compiled once")
struct SortedTests {
    @Test("gives the order of the standard library, also for equal elements", arguments: [0, 1, 2, 3, 64, 1000])
    func order(count: Int) {
        let numbers = (0..<count).map { (count - $0) * 7919 % 1009 }
        var expected = numbers
        expected.sort { $0 % 7 < $1 % 7 }
        #expect(numbers.sorted { $0 % 7 < $1 % 7 } == expected)
        expected.sort()
        #expect(numbers.sorted() == expected)
    }
}
