package import Client
import Coordination
package import Core
import Messages
import Wire

extension Admin {
    /// Reads the state of a share group's jobs among `offsets`, as rows of `DeliveryRange`, or adds such rows to it.
    ///
    /// - Returns: nil if the cluster has no such command for this user, like Kafka and Apus 0.4.0.
    package func jobs(
        of group: String, in partition: TopicPartition, among offsets: Range<Offset>, adding rows: [JSONValue]? = nil
    ) async throws(ClientError) -> [JSONValue]? {
        let action: String = rows == nil ? "export" : "import"
        let body = JSONValue.object([
            "action": .string(action), "group": .string(group), "topic": .string(partition.topic),
            "partition": .integer(Int64(partition.partition.rawValue)), "jobs": .array(rows ?? []),
            "from": .integer(offsets.lowerBound.rawValue), "to": .integer(offsets.upperBound.rawValue),
        ])
        guard let response = try await self.post(body, to: FailedJobs.commandPath) else { return nil }
        let json = JSONValue(response.body.array)
        guard response.status == 503 else { return response.status == 200 ? json?["jobs"]?.array : nil }
        throw ClientError.refused(
            .coordinatorNotAvailable, json?["message"]?.string, "copying the jobs of group '\(group)' in \(partition)")
    }
}
