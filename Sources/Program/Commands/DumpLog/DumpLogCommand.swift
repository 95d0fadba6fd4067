import Configuration
import RecordTools

/// `apus dump-log`: like Kafka's `kafka-dump-log`.
enum DumpLogCommand {
    static var command: Command {
        Command(self.declaration) { parsed, terminal in try self.run(parsed, terminal) }
    }

    static let declaration = CommandDeclaration(
        "dump-log", "Print and check the files of a log directory.",
        discussion: """
            The type of a file is determined by its name: segments (.log), offset, time and transaction indexes \
            (.index, .timeindex, .txnindex), producer snapshots (.snapshot), metadata snapshots (.checkpoint), \
            leader-epoch-checkpoint, the offset checkpoints, quorum-state, partition.metadata, meta.properties and \
            .kafka_cleanshutdown. A further suffix .set-aside, .deleted, .cleaned or .swap is ignored. Indexes are \
            compared with the segment in the same directory.

            The files may be in use. The last batch of an active segment, or an index that is ahead of it, can then be \
            reported as damaged. Exits with 1 if there is a problem. Passwords in the config records of a metadata \
            log are printed.
            """,
        options: [
            OptionDeclaration("--files", value: "FILE,...", completion: .files, "Kafka's form of the arguments."),
            .flag("--records", "Print the records of segments in addition to the batches."),
            .flag("--print-data-log", "Same as --records."),
            .flag("--deep", "Decompress and check all records. Implied by --records."),
            .flag(
                "--metadata",
                "Decode records of the metadata log. Implied in the directory __cluster_metadata-0 and for "
                    + ".checkpoint files."),
            .flag(
                "--offsets-decoder",
                "Decode records of groups. Implied in the directories of __consumer_offsets."),
            .flag(
                "--share-group-state-decoder",
                "Decode the state of share groups. Implied in the directories of __share_group_state."),
            .flag("--json", "Print one JSON object per line."),
            OptionDeclaration(
                "--offset", value: "RANGE",
                "Print only batches and records with these offsets: 100, 100..200 (inclusive), 100.. or ..200. "
                    + "The whole file is checked."),
        ],
        operands: [
            OperandDeclaration("FILE", required: false, repeated: true, completion: .files, "The files, in any order.")
        ],
        examples: [
            "apus dump-log /var/lib/apus/orders-0/00000000000000000000.log",
            "apus dump-log --records --offset 100..120 /var/lib/apus/orders-0/00000000000000000000.log",
            "apus dump-log --json /var/lib/apus/__cluster_metadata-0/*.log",
        ])

    private static func run(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let paths = AdminInput.list("--files", parsed) + parsed.operands
        guard !paths.isEmpty else { throw CommandLineError(missingOperand: "FILE", of: ["apus"] + parsed.path) }
        return FileDump.run(paths, try DumpOptions(parsed), terminal) == 0 ? 0 : 1
    }
}
