import Core
package import Messages
package import Metadata

extension Controller {
    /// Stores the mark of the schema registry, unless a later one is stored. The response tells whether it was new.
    package mutating func note(_ mark: RegistryMark, context: ControllerContext) -> CommandResult<MetadataRecord, Bool>
    {
        var draft = self.draft(at: context.appendOffset)
        let isNew = draft.image.registryMark.map(mark.isBeyond) ?? true
        if isNew { draft.append(.config(mark.record)) }
        return self.finish(draft, isNew, now: context.now, isAtomic: true)
    }
}
