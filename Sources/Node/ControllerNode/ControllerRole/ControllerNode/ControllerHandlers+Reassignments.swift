import Controller
import Messages
import Metadata
import Serving

extension ControllerHandlers {
    /// AlterPartitionReassignments, key 45, versions 0-1.
    var alterPartitionReassignments: ServedAPI {
        ServedAPI(.alterPartitionReassignments, AlterPartitionReassignmentsRequest.validVersions) { request in
            try self.run(request, AlterPartitionReassignmentsRequest.self) { controller, message, given in
                var context = given
                context.isOfBalancer = request.caller.clientID.map(DefaultReplication.isBalancer(clientID:)) ?? false
                return controller.alterPartitionReassignments(message, context: context)
            }
        }
    }

    /// ListPartitionReassignments, key 46, version 0. The response is sent when everything that it describes is
    /// committed.
    var listPartitionReassignments: ServedAPI {
        ServedAPI(.listPartitionReassignments, ListPartitionReassignmentsRequest.validVersions) { request in
            try self.run(request, ListPartitionReassignmentsRequest.self) { controller, message, _ in
                CommandResult(
                    records: [], response: Controller.listPartitionReassignments(message, in: controller.image))
            }
        }
    }
}
