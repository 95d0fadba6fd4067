import Client
import Core
import Metadata
import Mirroring
import Schemas

/// The effects of a `LinkCopy` that need clients of their own.
extension Mirrors {
    /// Fails the topics whose verdict comes from the true leader. Returns the other verdicts.
    func confirm(_ verdicts: [CopyVerdict], of link: MirrorLink) async -> Result<[CopyVerdict], MirrorProblem> {
        do {
            let views = try await self.withClients(of: link) {
                try await $0.viewsOfAllBrokers(Set(verdicts.map(\.id.name.topic)).sorted(), of: link)
            }
            var moves: [MovedTopic] = []
            var refuted: [CopyVerdict] = []
            for verdict in verdicts {
                let routes = views.map { $0.route(of: verdict.id.name) }
                if !verdict.isConfirmed(by: routes) {
                    refuted.append(verdict)
                } else if moves.last?.id != verdict.move.id {
                    moves.append(verdict.move)
                }
            }
            _ = try await self.move(moves, of: link)
            return .success(refuted)
        } catch {
            return .failure(MirrorProblem("a failure cannot be confirmed: \(error)"))
        }
    }

    /// Copies schemas into our registry.
    func importSchemas(
        _ needs: [SchemaWatch.Need], of link: MirrorLink, _ schemas: inout SchemaCopy
    ) async -> SchemaOutcomes {
        var outcomes = SchemaOutcomes()
        do {
            try await self.withClients(of: link) { clients in
                let source = try await clients.describeSource(nil, of: link)
                for need in needs where outcomes[need] == nil {
                    do {
                        outcomes[need] = .success(
                            try await schemas.copy(need.name, near: need.subject, source, clients))
                    } catch  where !(error is ClientError) {
                        outcomes[need] = .failure(MirrorProblem("\(error)"))
                    }
                }
            }
        } catch {
            for need in needs where outcomes[need] == nil { outcomes[need] = .failure(MirrorProblem("\(error)")) }
        }
        return outcomes
    }
}
