extension StringProtocol {
    /// The text without spaces and control characters around it, like Java's `trim`. Kafka reads all configs this way.
    public var trimmed: String {
        let isVisible = { (byte: UInt8) in byte > UInt8(ascii: " ") }
        let bytes = Substring(self).utf8
        guard let first = bytes.firstIndex(where: isVisible), let last = bytes.lastIndex(where: isVisible) else {
            return ""
        }
        return String(decoding: bytes[first...last], as: UTF8.self)
    }
}
