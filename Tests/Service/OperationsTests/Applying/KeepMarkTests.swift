import Testing

@testable import Operations

struct KeepMarkTests {
    private static let topic = Resource(.topic, "app")

    /// The steps of a run without files, after runs whose topic had these entries in its metadata.
    private static func pruning(after runs: [String]) -> [ApplyStep.Action] {
        var state = ObservedCluster()
        state.resources[Self.topic.key] = Self.topic
        state.facts = [SetFact("s", .created, Self.topic.key)]
        var options = ApplyOptions(set: "s")
        options.prunesAll = true
        for metadata in runs {
            var files = ResourceFiles(variables: [:]) { _ in nil }
            files.read(
                "{apiVersion: kafka.strimzi.io/v1, kind: KafkaTopic, metadata: {name: app, \(metadata)}}", file: "f")
            #expect(files.errors == [])
            let plan = ApplyPlan(files.resources, state: state, options: options)
            state.facts = state.facts.filter { !plan.withdrawn.contains($0) } + plan.recorded
        }
        return ApplyPlan([], state: state, options: options).steps.map(\.action)
    }

    @Test(
        "A topic stays after its file is gone, unless the mark that says to keep it was removed before",
        arguments: [
            "annotations: {strimzi.io/managed: 'false'}", "annotations: {helm.sh/resource-policy: keep}",
            "annotations: {argocd.argoproj.io/sync-options: 'Validate=false, Prune=false'}",
            "labels: {kustomize.toolkit.fluxcd.io/prune: disabled}",
        ])
    func mark(metadata: String) {
        #expect(Self.pruning(after: [metadata]) == [])
        #expect(Self.pruning(after: [metadata, "annotations: {helm.sh/hook: test}"]) == [.delete])
    }
}
