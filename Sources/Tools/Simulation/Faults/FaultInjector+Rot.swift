import Assembly
import Core
import Log
import Metadata
import Replicas
import Serving
import Wire

/// Brokers must repair every changed bit of which another replica has the same batch. Only for the other bits, an operator
/// replaces the disk.
extension FaultInjector {
    func rot(_ node: SimulatedNode) -> (() -> Void)? {
        guard self.cluster.faultModel.mayReplaceDisk(node.shape), !node.isRotten, node.rot() else { return nil }
        self.cluster.faultModel.damage(node.id)
        self.awaitingRepair.remove(node.id)
        let hasFastScrub = self.cluster.shape.properties["apus.log.scrub.interval.ms"] != nil
        return { [weak self] in
            // A script cannot wait a week for the scrub, so a reader meets the damage.
            for replica in node.node?.replicas ?? [] where !hasFastScrub { replica.suspectDamage() }
            self?.awaitingRepair.insert(node.id)
            self?.followRepairs()
        }
    }

    func followRepairs() {
        for node in self.cluster.nodes where node.isRotten {
            node.forgetRepairedBatches()
            guard node.isRotten, self.awaitingRepair.contains(node.id),
                !node.rottenBatches.contains(where: { self.canRepair($0, on: node) })
            else { continue }
            node.kill()
            node.replaceDisk()
            self.supervise()
        }
    }

    private func canRepair(_ batch: RottenBatch, on node: SimulatedNode) -> Bool {
        let folder = batch.path.split(separator: "/").dropLast().map { "/" + $0 }.joined()
        guard let process = node.node, let own = process.replicas.first(where: { $0.folder == folder }),
            let header = RecordBatchSequence(ByteSlice(batch.original)).first(where: { _ in true })?.header,
            !own.figures.isLogFailed, header.baseOffset >= own.figures.localStartOffset
        else { return false }
        let peers = process.metadata.image.partition(own.id)?.replicas.filter { $0 != node.id } ?? []
        return self.cluster.running.contains { peer in
            guard peers.contains(peer.id), let replica = peer.node?.replica(own.id), replica.figures.role != .offline
            else { return false }
            do throws(LogError) {
                let copy = try replica.storedBatches(from: header.baseOffset, to: header.nextOffset, bytesMax: 1)
                return copy.array == batch.original
            } catch {
                // The replica has deleted the batch, or its disk fails.
                return false
            }
        }
    }
}
