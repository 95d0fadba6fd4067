extension BrokerConfiguration {
    /// The memory budgets of the node.
    package var memory: MemoryShares { self.layers.memory }

    /// The same configuration for a node with so many bytes of memory.
    package func fitted(toMemory totalBytes: Int) throws(StartError) -> BrokerConfiguration {
        var layers = self.layers
        layers.memory = MemoryShares(totalBytes: totalBytes)
        do {
            return try BrokerConfiguration(layers)
        } catch {
            throw StartError(.system, "the configuration does not fit the node's memory: \(error)")
        }
    }
}
