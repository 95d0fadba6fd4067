import Core
import Mirroring
import System

extension CopyNotice {
    func write(to log: Logger, link: String) {
        switch self {
        case .cannotCopy(let problem):
            log.warn("a mirror cannot copy", ["mirror": LogValue(link), "reason": LogValue(problem.text)])
        case .uncompared(let partition, let first, let last):
            log.warn(
                "a mirror deletes records that its source no longer has to compare; if older metadata has undone a "
                    + "failover, they include those written here",
                ["partition": LogValue(partition), "from": LogValue(first), "to": LogValue(last)])
        case .skipped(let partition, let first, let last):
            log.warn(
                "the source of a mirror has deleted records before they were copied",
                ["partition": LogValue(partition), "from": LogValue(first), "to": LogValue(last)])
        case .lateStart(let partition, let start):
            log.warn(
                "a mirror cannot tell whether its source has deleted records before or after the mirror began",
                ["partition": LogValue(partition), "below": LogValue(start)])
        case .unknownSchema(let partition, let name, true):
            log.warn(
                "a mirror copies records that name a schema which its source does not show",
                ["partition": LogValue(partition), "schema": LogValue(name)])
        case .unknownSchema(let partition, let name, false):
            log.info(
                "a mirror copies records that are plain bytes, or name a schema which its source does not show",
                ["partition": LogValue(partition), "schema": LogValue(name)])
        }
    }
}
