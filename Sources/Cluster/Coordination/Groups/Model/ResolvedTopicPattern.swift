import Core
import Metadata

/// The topics whose whole name matches a regular expression and that the member is authorized to describe.
package struct ResolvedTopicPattern: Equatable, Sendable {
    package var expression: String
    package var topics: [String]

    package init(expression: String, topics: [String]) {
        self.expression = expression
        self.topics = topics
    }
}
