import Client
package import Core

/// The entity that has configs.
package enum SettingOwner: Hashable, Sendable, CustomStringConvertible {
    case topic(String)
    /// The dynamic defaults of all brokers.
    case allBrokers
    case broker(NodeID)
    /// The log levels of a broker. They last until it restarts.
    case brokerLoggers(NodeID)
    case group(String)
    /// A subscription to client metrics.
    case clientMetrics(String)

    /// Kafka's resource type.
    package var resourceType: Int8 {
        switch self {
        case .topic: 2
        case .allBrokers, .broker: 4
        case .brokerLoggers: 8
        case .clientMetrics: 16
        case .group: 32
        }
    }

    /// The name in requests; empty for all brokers.
    package var resourceName: String {
        switch self {
        case .topic(let name), .group(let name), .clientMetrics(let name): name
        case .allBrokers: ""
        case .broker(let node), .brokerLoggers(let node): node.description
        }
    }

    /// The source of values that are set for this entity.
    var ownSource: DescribedSetting.Source {
        switch self {
        case .topic: .topic
        case .allBrokers: .allBrokers
        case .broker: .broker
        case .brokerLoggers: .logger
        case .group: .group
        case .clientMetrics: .clientMetrics
        }
    }

    /// Only a broker itself knows its configs and loggers.
    var target: RequestTarget {
        switch self {
        case .topic, .allBrokers, .group, .clientMetrics: .anyBroker
        case .broker(let node), .brokerLoggers(let node): .broker(node)
        }
    }

    package var description: String {
        switch self {
        case .topic(let name): "topic '\(name)'"
        case .allBrokers: "all brokers"
        case .broker(let node): "broker \(node)"
        case .brokerLoggers(let node): "the loggers of broker \(node)"
        case .group(let name): "group '\(name)'"
        case .clientMetrics(let name): "subscription '\(name)'"
        }
    }
}

/// A config with its value and source.
package struct DescribedSetting: Hashable, Sendable {
    package var name: String
    /// Nil for a password.
    package var value: String?
    /// Whether the value is set for this entity and not inherited.
    package var isOwn: Bool
    package var source: Source
    /// Whether the broker hides the value.
    package var isSensitive: Bool
    /// Whether only a restart can change the value.
    package var isReadOnly: Bool
    /// The values that this one hides, after itself. Only in detailed descriptions, like `documentation`.
    package var synonyms: [Synonym] = []
    package var documentation: String?

    package struct Synonym: Hashable, Sendable {
        package var name: String
        package var value: String?
        package var source: Source
    }

    /// Where a value is set. The raw value is the same as in DescribeConfigs.
    package enum Source: Int8, Sendable, CaseIterable {
        case unknown = 0
        case topic = 1
        case broker = 2
        case allBrokers = 3
        /// The broker's `server.properties`.
        case file = 4
        case builtIn = 5
        case logger = 6
        case clientMetrics = 7
        case group = 8
    }
}

/// A change of a config.
package struct SettingChange: Hashable, Sendable {
    package var name: String
    package var operation: Operation
    /// Nil to delete the value.
    package var value: String?

    /// The operation. The raw value is the same as in IncrementalAlterConfigs.
    package enum Operation: Int8, Sendable {
        case set = 0
        case delete = 1
        /// Adds missing values to a list.
        case append = 2
        /// Removes values from a list.
        case subtract = 3
    }

    package init(_ operation: Operation, _ name: String, _ value: String?) {
        self.name = name
        self.operation = operation
        self.value = value
    }
}
