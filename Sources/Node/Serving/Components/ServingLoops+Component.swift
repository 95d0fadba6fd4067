/// The loops are a component so that `abandon` releases their delayed requests.
extension ServingLoops: NodeComponent {}
