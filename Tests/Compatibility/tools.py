"""The programs and libraries that some tests need and a machine may lack."""

import pytest
from cluster import KAFKA

needs_kafka = pytest.mark.skipif(not KAFKA.exists(), reason=f"the real Kafka's tools are not at {KAFKA}")
