package import Core

extension UsageSheet {
    /// Rows as CSV with a header. Columns by which they are not split are empty.
    ///
    /// Quotes do not keep a spreadsheet from reading `=1+1` as a formula or `007` as a number. Accounts therefore begin
    /// with `User:` and topics with `topic:`, and all that could end a field is percent-encoded.
    ///
    /// - Parameter time: writes the start of a row.
    package static func csv(of rows: [Row], time: (Timestamp) -> String) -> String {
        var text = "start,account,topic,bytes_in,bytes_out,bytes_across_zones,stored_byte_hours\r\n"
        for row in rows {
            let (subject, usage) = (row.subject, row.usage)
            let topic = subject.topic.map { $0 == Self.otherTopics ? $0 : "topic:\($0)" }
            let names = [subject.start.map(time), subject.account?.text, topic].map { Self.encoded($0 ?? "") }
            let numbers = [usage.bytesIn, usage.bytesOut, usage.bytesAcrossZones, usage.storedByteHours]
            text += (names + numbers.map(String.init)).joined(separator: ",") + "\r\n"
        }
        return text
    }

    private static func encoded(_ text: String) -> String {
        let hidden: [Unicode.GeneralCategory] = [.control, .format, .lineSeparator, .paragraphSeparator]
        return text.percentEncoded(where: {
            "%\"',;".unicodeScalars.contains($0) || hidden.contains($0.properties.generalCategory)
        })
    }
}
