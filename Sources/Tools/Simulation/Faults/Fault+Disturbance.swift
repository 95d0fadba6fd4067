import Chaos
import Core

extension Fault {
    /// What the fault does to which nodes; nil for a sequence, whose steps count by themselves.
    func disturbance(in shape: ClusterShape) -> (kind: Disturbance.Kind, nodes: [NodeID])? {
        let all = shape.nodes.map(\.id)
        switch self {
        case .kill(let id), .killWithinWrite(let id, _), .losePower(let id), .losePowerWithinWrite(let id, _),
            .reboot(let id), .shutDown(let id), .replaceDisk(let id), .exchangeDisk(let id), .reinstall(let id),
            .reconfigure(let id, _, _), .olderDisk(let id):
            return (.stopped, [id])
        case .killAll, .losePowerEverywhere, .losePowerEverywhereWithinWrite: return (.stopped, all)
        case .killZone(let zone): return (.stopped, shape.nodes.filter { $0.zone == zone }.map(\.id))
        case .pause(let id), .isolate(let id), .deafen(let id), .silence(let id), .slowLinks(let id, _),
            .breakConnections(let id, _), .cutFromNodes(let id), .slowDisk(let id, _), .slowProcessor(let id, _),
            .hangFlushes(let id), .hangWrites(let id), .cutFromPeers(let id):
            return (.impaired, [id])
        case .pauseAll: return (.impaired, all)
        case .cut(let one, let other), .cutOneWay(let one, let other): return (.impaired, [one, other])
        case .cutZone(let zone): return (.impaired, shape.nodes.filter { $0.zone == zone }.map(\.id))
        case .fillDisk(let id, _): return (.fullDisk, [id])
        case .failReads(let id), .failWrites(let id), .failSynchronizing(let id), .rot(let id), .flipReads(let id, _),
            .tamper(let id, _):
            return (.failingDisk, [id])
        case .jumpClock(let id, _): return (.wrongClock, [id])
        case .cutFromStore(let id): return (.store, [id])
        case .storeDown, .unreliableStore, .inconsistentStore, .olderStore: return (.store, all)
        case .sequence: return nil
        }
    }
}
