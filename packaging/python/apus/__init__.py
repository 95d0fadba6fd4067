"""Apus, a broker that speaks the Kafka protocol. `Cluster` runs one for a test."""

from .cluster import Cluster, ClusterError

__all__ = ["Cluster", "ClusterError"]
