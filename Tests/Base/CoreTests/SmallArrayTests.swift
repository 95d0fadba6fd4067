import Core
import Testing

struct SmallArrayTests {
    @Test("It has the elements of an array after each append, and earlier copies do not change")
    func appends() {
        var copies = [SmallArray<String>()]
        for number in 0..<6 {
            var next = copies[number]
            next.append("\(number)")
            copies.append(next)
        }
        for (count, copy) in copies.enumerated() {
            #expect(Array(copy) == (0..<count).map { "\($0)" })
            #expect(copies.indices.filter { copies[$0] == copy } == [count])
            #expect(SmallArray(Array(copy)) == copy)
        }
    }

    @Test("Nil is an element like any other")
    func optionals() {
        let elements: SmallArray<Int?> = [nil, nil, nil, 3]
        #expect(Array(elements) == [nil, nil, nil, 3])
    }
}
