package import Core
import Metadata

/// The durations of a type of groups whose members send heartbeats to get their assignments.
package struct GroupTiming: Hashable, Sendable {
    /// A duration that each group can set for itself. The broker config has the same name after `group.`.
    package struct Setting: Hashable, Sendable {
        /// The name of the group config.
        package let name: String
        /// The broker's value.
        package var value: Interval
        /// The broker's limits for the value of a group.
        package var range: ClosedRange<Interval>

        /// The group's own value within the current limits; nil if it has none.
        func value(of group: GroupID, _ image: MetadataImage) -> Interval? {
            let resource = ConfigResource(kind: .group, name: group.text)
            guard let value = image.configurations[resource]?[self.name].flatMap({ Int32($0.trimmed) }) else {
                return nil
            }
            return min(max(.milliseconds(Int64(value)), self.range.lowerBound), self.range.upperBound)
        }
    }

    package var session: Setting
    package var heartbeat: Setting
    /// The minimum time between two assignments of a group.
    package var assignment: Setting

    /// Kafka's defaults, for the group configs with these names.
    init(session: String, heartbeat: String, assignment: String) {
        self.session = Setting(name: session, value: .seconds(45), range: .seconds(45) ... .seconds(60))
        self.heartbeat = Setting(name: heartbeat, value: .seconds(5), range: .seconds(5) ... .seconds(15))
        self.assignment = Setting(name: assignment, value: .seconds(1), range: .zero ... .seconds(15))
    }

    func sessionTimeout(of group: GroupID, _ image: MetadataImage) -> Interval {
        self.session.value(of: group, image) ?? self.session.value
    }

    func heartbeatInterval(of group: GroupID, _ image: MetadataImage) -> Interval {
        self.heartbeat.value(of: group, image) ?? self.heartbeat.value
    }

    /// Whether the assignment interval of a group has passed.
    ///
    /// - Parameter last: the time of the group's last assignment; 0 if there was none.
    func mayAssign(_ group: GroupID, after last: Timestamp, _ image: MetadataImage, _ turn: Turn) -> Bool {
        let interval = self.assignmentInterval(of: group, image, broker: turn.configuration.brokerID).milliseconds
        guard last != 0, interval > 0 else { return true }
        let (age, overflow) = turn.context.time.rawValue.subtractingReportingOverflow(last.rawValue)
        // A clock that was set back must not delay the group.
        return overflow || age >= interval || age < 0
    }

    private func assignmentInterval(of group: GroupID, _ image: MetadataImage, broker: NodeID) -> Interval {
        if let own = self.assignment.value(of: group, image) { return own }
        let dynamic = image.dynamicValue(broker: broker, key: "group." + self.assignment.name)
        return dynamic.flatMap { Int32($0.trimmed) }.map { .milliseconds(Int64(max($0, 0))) } ?? self.assignment.value
    }
}
