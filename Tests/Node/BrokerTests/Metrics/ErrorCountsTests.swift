import Core
import System
import Testing

@testable import Serving

@Suite struct ErrorCountsTests {
    @Test("Error codes of newer versions are counted as unknown errors")
    func unknownCodes() {
        let registry = MetricRegistry()
        let counts = ErrorCounts(registry: registry, listener: "PLAINTEXT", api: "CreateTopics")
        for code in [-2, 161, 999, .max, .min] as [Int16] { counts.add(ErrorCode(rawValue: code)) }
        let lines = MetricText.render(registry, as: .prometheus).split(separator: "\n")
            .filter { $0.hasPrefix("apus_request_errors_total") }
        #expect(lines.count == 1)
        #expect(lines.first?.contains("\"\(ErrorCode.unknownServerError)\"") == true)
        #expect(lines.first?.hasSuffix(" 5") == true)
    }
}
