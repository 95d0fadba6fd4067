import ApusCore

/// Reports the records of a response whose writer may have meant another schema or message.
///
/// The warning is a header, because strict clients of REST Proxy v2 refuse a record with an unknown member.
package struct PollWarning: Sendable {
    static let headerName = "Apus-Warning"

    /// Names only the first record, because proxies limit the size of headers.
    let text: String

    /// Nil if no record has a warning.
    package init?(about records: [PolledRecords.Record]) {
        guard let first = records.first(where: { $0.hasWarning }) else { return nil }
        let count = records.count(where: { $0.hasWarning })
        let part = first.valueWarning == nil ? "key" : "value"
        let cause = first.valueWarning ?? first.keyWarning ?? ""
        let partition = TopicPartition(topic: first.topic, partition: first.partition)
        self.text =
            "\(count) of \(records.count) records may be misread, "
            + "first at offset \(first.offset) of \(partition): in the \(part), \(cause)"
    }

    /// The text in printable ASCII. Users choose the names in the text, so other characters are percent-encoded.
    package var headerValue: String {
        self.text.percentEncoded(where: { $0.value < 0x20 || $0.value > 0x7E || $0 == "%" })
    }
}
