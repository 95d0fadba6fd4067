import Controller
import KafkaProtocol
import Serving

extension ControllerHandlers {
    /// AlterClientQuotas (49) 0-1.
    var alterClientQuotas: ServedAPI {
        ServedAPI(.alterClientQuotas, AlterClientQuotasRequest.validVersions) { request in
            try self.run(request, AlterClientQuotasRequest.self) { controller, message, context in
                controller.alterClientQuotas(message, context: context)
            }
        }
    }
}
