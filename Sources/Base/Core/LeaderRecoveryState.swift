/// Whether a leader was elected uncleanly and has not confirmed yet that it recovered.
///
/// Source: `LeaderRecoveryState` of the partition record, KIP-704.
public enum LeaderRecoveryState: Int8, Sendable {
    case recovered = 0
    case recovering = 1
}
