import Synchronization
package import Wire

/// Paths that the subjects of a topic lack. Its records may still have the paths, because they can be plain JSON, or have
/// the schema of any other subject. Thread-safe.
package final class PathDoubt: Sendable {
    /// The parameter or the option with the paths.
    package let origin: String
    private let isKey: Bool
    private let state: Mutex<State>

    private struct State {
        var check: PathCheck
        /// The schemas of the records so far, by the decoder of their topic.
        var schemas: [ObjectIdentifier: Set<SchemaFrame.Name>] = [:]
    }

    /// Nil if the check has found no problem.
    package init?(_ check: PathCheck, origin: String, isKey: Bool) {
        guard check.hasProblem else { return nil }
        self.origin = origin
        self.isKey = isKey
        self.state = Mutex(State(check: check))
    }

    /// The message about a path, if the search has met records with schemas, and no record that could have a path.
    package var problem: String? { self.state.withLock { $0.schemas.isEmpty ? nil : $0.check }?.problem }

    /// Takes note of a record that the search has read, whether or not it matches.
    package func consider(_ record: Record, keys: PartSearch, values: PartSearch) {
        let search = self.isKey ? keys : values
        guard let decoder = search.decoder, self.state.withLock({ $0.check.hasProblem }) else { return }
        guard let frame = record.frame(isKey: self.isKey) else {
            if search.bytes(of: record)?.array.isJSON == true { self.state.withLock { $0.check.acceptAll() } }
            return
        }
        let topic = ObjectIdentifier(decoder)
        guard self.state.withLock({ $0.schemas[topic]?.contains(frame.name) != true }),
            case .success(let schema) = Result(catching: { try decoder.schema(of: frame) })
        else { return }
        self.state.withLock { state in
            state.schemas[topic, default: []].insert(frame.name)
            state.check.acceptFields(of: schema)
        }
    }
}
