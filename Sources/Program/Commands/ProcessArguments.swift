import Glibc

/// The arguments and the environment of this process.
package enum ProcessArguments {
    /// The arguments without the name of the program.
    package static var all: [String] {
        Array((CommandLine.arguments.isEmpty ? self.onStack : CommandLine.arguments).dropFirst())
    }

    /// Swift reads the arguments from /proc, which a container may lack. The kernel has also put their number and their
    /// addresses at the start of the stack, whose address the C library keeps.
    private static var onStack: [String] {
        guard let start = dlsym(nil, "__libc_stack_end")?.load(as: UnsafeRawPointer?.self),
            let name = dlsym(nil, "program_invocation_name")?.load(as: UnsafePointer<CChar>?.self)
        else { return [] }
        let addresses = (start + MemoryLayout<Int>.size).assumingMemoryBound(to: UnsafePointer<CChar>?.self)
        guard addresses[0] == name else { return [] }
        return (0..<start.load(as: Int.self)).compactMap { addresses[$0].map { String(cString: $0) } }
    }

    /// The variables of the environment.
    static var environment: [String: String] {
        var variables: [String: String] = [:]
        var cursor = environ
        while let entry = cursor.pointee {
            let sides = String(cString: entry).utf8.split(
                separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
            if sides.count == 2 { variables[String(Substring(sides[0]))] = String(Substring(sides[1])) }
            cursor += 1
        }
        return variables
    }
}
