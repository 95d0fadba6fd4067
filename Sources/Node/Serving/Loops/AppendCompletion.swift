package import Core

/// A produce request with partitions that wait on a `ServingLoop` for their replicas.
package protocol DelayedProduce: AnyObject {
    func completed(_ place: ProducePlace, _ error: ErrorCode)
}

/// The position of a partition's result in a produce response.
package struct ProducePlace {
    package let topic: Int
    package let partition: Int

    package init(topic: Int, partition: Int) {
        self.topic = topic
        self.partition = partition
    }
}

/// Receives the result of an append with `acks=all`.
package enum AppendCompletion {
    case produce(any DelayedProduce, ProducePlace)
    /// The log of a coordinator, also one on another broker.
    case journal((ErrorCode) -> Void)

    func completed(_ error: ErrorCode) {
        switch self {
        case .produce(let produce, let place): produce.completed(place, error)
        case .journal(let completed): completed(error)
        }
    }
}
