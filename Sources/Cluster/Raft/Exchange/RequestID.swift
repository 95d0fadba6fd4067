import Core

/// Identifies a received request that waits for `RaftEffect.respond`. Assigned by the driver.
package struct InboundRequestID: IntegerValue {
    package var rawValue: Int64

    package init(rawValue: Int64) {
        self.rawValue = rawValue
    }
}

/// Identifies a sent request. Assigned by `RaftNode`; the response or failure is reported with this id.
package struct OutboundRequestID: IntegerValue {
    package var rawValue: Int64

    package init(rawValue: Int64) {
        self.rawValue = rawValue
    }
}
