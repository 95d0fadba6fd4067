public import Core
public import Wire

/// A request of the Kafka protocol.
public protocol KafkaRequest: KafkaMessage {
    associatedtype Response: KafkaResponse

    static var apiKey: APIKey { get }
}

/// A response of the Kafka protocol.
public protocol KafkaResponse: KafkaMessage {
    /// Calls `report` with the top-level error code and with that of every entry, including `noError`.
    func reportErrors(_ report: (ErrorCode) -> Void)
}

/// A response with a top-level error code. The conformances are generated.
public protocol WholeErrorResponse: KafkaResponse {
    var errorCode: ErrorCode { get set }
}

extension WholeErrorResponse {
    /// A response whose other fields have their defaults.
    package init(error: ErrorCode) {
        self.init()
        self.errorCode = error
    }
}

/// A response with a throttle time. The conformances are generated.
public protocol ThrottledResponse: KafkaResponse {
    /// The first version with a throttle time if that is the first field; nil if another field precedes it.
    static var beginsWithThrottleTimeFrom: Int16? { get }

    /// In milliseconds. It is not encoded in versions without this field.
    var throttleTimeMs: Int32 { get set }
}
