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
