import Core
import Schemas

extension Column {
    /// This many elements or bytes fill an excerpt.
    private static let elementCountMax = 40

    /// The start of a value, for people; nil for null.
    ///
    /// - Parameter owner: the row, or for a nested column the occurrence of its parent.
    package func excerpt(at owner: Int) -> String? {
        guard let index = self.own.range(within: owner..<owner + 1).first else { return nil }
        guard !self.children.isEmpty else { return self.text(of: self.values.value(at: index)).excerpt }
        guard let elements = self.elements else {
            let members: [String] = self.children.map { "\($0.field.name): \($0.excerpt(at: index) ?? "null")" }
            return "{\(members.joined(separator: ", "))}".excerpt
        }
        var items: [String] = []
        for element in elements.range(within: index..<index + 1).prefix(Self.elementCountMax) {
            let parts: [String] = self.children.map { $0.excerpt(at: element) ?? "null" }
            items.append(parts.joined(separator: ": "))
        }
        return "[\(items.joined(separator: ", "))]".excerpt
    }

    private func text(of value: ColumnValue) -> String {
        switch (value, self.field.type) {
        case (.int(let days), .date): return LogicalValue.date(days: Int64(days)).text ?? "\(days)"
        case (.long(let time), .time): return LogicalValue.time(time, .microseconds).text ?? "\(time)"
        case (.long(let time), .timestamp): return LogicalValue.localInstant(time, .microseconds).text ?? "\(time)"
        case (.long(let time), .timestamptz): return LogicalValue.instant(time, .microseconds).text ?? "\(time)"
        case (.decimal(let number), .decimal(_, let scale)):
            return value.serialized.withUnsafeBytes { LogicalValue.decimal($0, scale: scale).text } ?? "\(number)"
        case (.boolean(let flag), _): return "\(flag)"
        case (.int(let number), _): return "\(number)"
        case (.long(let number), _): return "\(number)"
        case (.float(let number), _): return "\(number)"
        case (.double(let number), _): return "\(number)"
        case (.decimal(let number), _): return "\(number)"
        case (.bytes(let bytes), let type):
            let text: String? = String(validating: bytes, as: UTF8.self)
            if let text, type == .string || !bytes.contains(where: { $0 < 0x20 }) { return text }
            return "0x" + String(hexadecimalOf: Array(bytes.prefix(Self.elementCountMax)))
        }
    }
}
