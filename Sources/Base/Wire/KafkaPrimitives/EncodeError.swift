/// A message that is too large for the protocol.
public enum EncodeError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A string is longer than 32,767 bytes, or an array or byte field is longer than 2^31 - 1.
    case valueTooLong
    /// The message is longer than the length field of a frame allows.
    case messageTooLong

    public var description: String {
        switch self {
        case .valueTooLong: "a value is too long for its length field"
        case .messageTooLong: "the message is too long for a frame"
        }
    }
}
