import Core
import Testing

struct RegularExpressionTests {
    @Test("A pattern must match the whole text")
    func wholeText() throws {
        let expression = try #require(RegularExpression("orders-[0-9]+|päy"))
        #expect(expression.matches("orders-17") && expression.matches("päy"))
        #expect(!expression.matches("orders-17x") && !expression.matches("my-orders-17") && !expression.matches(""))
        #expect(try #require(RegularExpression("")).matches(""))
    }

    @Test(
        "Invalid and too large patterns are rejected",
        arguments: [
            "(", "a{2,1}", "(?=a)", #"(a)\1"#, "((a{100}){100}){100}", String(repeating: ".{1000}", count: 30),
        ])
    func refused(pattern: String) {
        #expect(RegularExpression(pattern) == nil)
    }

    @Test("No pattern causes slow matching")
    func linear() throws {
        let expression = try #require(RegularExpression("(a*)*(a*)*b"))
        #expect(!expression.matches(String(repeating: "a", count: 100_000)))
    }
}
