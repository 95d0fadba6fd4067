import Core
import Testing

struct BinarySearchTests {
    @Test("finds what a linear search finds, also in a slice and among equal elements", arguments: 0...6)
    func agrees(start: Int) {
        let values = [1, 3, 3, 3, 5, 8][start...]
        for wanted in 0...9 {
            let expected = values.firstIndex { $0 >= wanted } ?? values.endIndex
            #expect(values.partitioningIndex { $0 >= wanted } == expected)
        }
    }
}
