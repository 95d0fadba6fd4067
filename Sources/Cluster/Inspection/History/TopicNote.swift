/// The remark and the tags of a topic.
package struct TopicNote: Hashable, Sendable {
    package var remark: String
    package var tags: [String: String]

    package init(remark: String = "", tags: [String: String] = [:]) {
        self.remark = remark
        self.tags = tags
    }

    package var isEmpty: Bool { self.remark.isEmpty && self.tags.isEmpty }

    /// Refuses a note beyond the limits, which let the inspector keep those of all topics in memory.
    package func check() throws(InspectorError) {
        guard self.remark.utf8.count <= 1024 else { throw .invalid("remark", "must have at most 1024 bytes") }
        guard self.tags.count <= 20 else { throw .invalid("tags", "must have at most 20 entries") }
        guard self.tags.allSatisfy({ (1...128).contains($0.key.utf8.count) && $0.value.utf8.count <= 256 }) else {
            throw .invalid("tags", "a name must have 1 to 128 bytes, and a value at most 256")
        }
    }
}
