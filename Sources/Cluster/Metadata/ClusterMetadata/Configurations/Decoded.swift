import Wire

/// A config in which Apus stores a value of its own, as the replay has decoded it.
struct Decoded<Value: ConfigPart & Equatable>: Equatable, Sendable {
    /// Nil if the config is damaged, or a later release has written it.
    let value: Value?

    init(hexadecimal text: String) { self.value = Value(hexadecimal: text) }
}
