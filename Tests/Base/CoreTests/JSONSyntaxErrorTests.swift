import Core
import Testing

struct JSONSyntaxErrorTests {
    @Test(
        "a syntax error has its line, its column and a reason",
        arguments: [
            ("{\"a\": 1\n \"b\": 2}", "line 2, column 2: expected ',' or '}'"),
            ("[1,\r\n2,\r\n]", "line 3, column 1: expected a value"),
            ("{\"ä\": 1,\n}", "line 2, column 1: expected a key in double quotes"),
            ("{\"ä\" 1}", "line 1, column 6: expected ':'"),
            ("{\"a\": [1,\n2],\n\"a\": [\n]}", "line 3, column 1: this key occurs twice"),
            ("[\n\"open,\n\"next\"]", "line 2, column 1: this string is not closed, or has a control character"),
            ("[\"C:\\data\"]", "line 1, column 2: this string has an invalid escape"),
            ("{}\n{}", "line 2, column 1: expected the end of the text"),
            ("[1\n", "line 2, column 1: the text ends too early; expected ',' or ']'"),
            ("", "line 1, column 1: the text ends too early; expected a value"),
        ])
    func position(text: String, message: String) {
        let error = #expect(throws: JSONValue.SyntaxError.self) { try JSONValue(parsing: Array(text.utf8)) }
        #expect(error?.description == message)
    }
}
