import Core
import Testing

struct DoubleTextTests {
    @Test(
        "A number has the requested number of decimal places",
        arguments: [
            (0, 0, "0"), (0.04, 1, "0.0"), (0.05, 1, "0.1"), (-0.04, 1, "0.0"), (-1.5, 2, "-1.50"),
            (1234.5678, 3, "1234.568"),
            (0.007, 3, "0.007"), (99.96, 1, "100.0"), (12, 0, "12"), (1e20, 2, "1e+20"), (.infinity, 1, "inf"),
            (.nan, 1, "nan"),
        ] as [(Double, Int, String)])
    func text(number: Double, places: Int, text: String) {
        #expect(number.text(places: places) == text)
    }
}
