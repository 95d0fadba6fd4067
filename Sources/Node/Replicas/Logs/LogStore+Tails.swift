package import Core
package import Log

extension LogStore {
    /// The tails of replicas, with those that moves have left in stray directories. Blocks on the disk.
    package func setAsideTails(of replicas: [Partition]) throws(LogError) -> [TopicIDPartition: SetAsideTails] {
        var tails: [TopicIDPartition: SetAsideTails] = [:]
        for replica in replicas { tails[replica.id] = replica.withState { $0.log.setAsideTails } }
        for (index, place) in self.directories.enumerated() where !self.isFailed(directory: index) {
            for folder in try place.directory.partitionFolders() where folder.state == .stray {
                guard case .log(let topicID)? = try place.directory.content(of: folder) else { continue }
                let id = TopicIDPartition(topicID: topicID, partition: folder.partition.partition)
                tails[id]?.folders.append(place.directory.path(of: folder))
            }
        }
        return tails
    }
}
