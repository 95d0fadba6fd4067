import CSystem

/// Finds the file calls of threads that must not sleep: event loops, and threads that hold a lock which loops take.
public enum FileCalls {
    /// The forbidden calls of this process so far. Each is a bug, but was performed.
    public static var forbiddenCount: UInt64 { apus_forbidden_file_call_count() }

    /// Marks the calling thread until the matching `endForbidding`. Marks can be nested.
    public static func beginForbidding() { apus_no_sleep_begin() }

    public static func endForbidding() { apus_no_sleep_end() }

    /// Precedes each file call. Counts the call and returns false if the calling thread is marked.
    @discardableResult
    public static func check() -> Bool { apus_check_file_call() != 0 }
}
