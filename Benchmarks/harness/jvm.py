"""The heap and the garbage collector that Kafka's own start script gives a broker."""

import os

HEAP = os.environ.get("KAFKA_HEAP_OPTS", "-Xmx1G -Xms1G")
#: The first option undoes the choice of `scripts/kafka`, which is made for tests.
COLLECTOR = "-XX:-UseSerialGC -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35"


def environment(heap: str = HEAP) -> dict[str, str]:
    options = f"{COLLECTOR} {os.environ.get('KAFKA_OPTS', '')}"
    return {"KAFKA_HEAP_OPTS": heap, "KAFKA_OPTS": options, "KAFKA_JIT": "4", "KAFKA_LOG_LEVEL": "WARN"}
