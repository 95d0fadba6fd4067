/// Why a job cannot go on now. A later job tries again.
struct TableWait: Error, CustomStringConvertible {
    /// Completes the sentence "The table waits, because ...".
    let description: String

    init(_ description: String) { self.description = description }
}
