import Commands
import Testing

struct AsideOrderTests {
    @Test("the records of interrupted failbacks are exported once and in order, and other records are counted")
    func repeats() {
        let marks = ["5:5", "5:6", "5:6", "5:7", "", "2:2", "2:5", "2:6", "0:9223372036854775807"]
        var order = AsideOrder()
        var offsets: [Int64] = []
        repeat {
            offsets += marks.compactMap { order.take($0) }
        } while order.beginPass()
        #expect(offsets == [2, 5, 6, 7])
        #expect(order.takenCount == 4)
        #expect(order.foreignCount == 2)
    }
}
