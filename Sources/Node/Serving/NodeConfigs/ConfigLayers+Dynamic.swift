package import Configuration
package import Controller

extension ConfigLayers {
    /// These static configs with `dynamic`.
    package func with(_ dynamic: DynamicNodeConfigs) -> ConfigLayers {
        var layers = self
        layers.dynamicDefault = dynamic.clusterDefaults
        layers.dynamicBroker = dynamic.overrides
        return layers
    }
}
