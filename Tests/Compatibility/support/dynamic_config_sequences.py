"""Changes of dynamic configs that depend on each other. A step has a scope, the changes, and Kafka's error code.

Each sequence begins without dynamic configs. `ReconfiguredNode.alter` describes the changes, and `add_stores` the files.
"""

from dynamic_configs import APPEND, SUBTRACT

SSL, INTERNAL = "listener.name.ssl.ssl.", "listener.name.internal.ssl."
MIN_LAG, MAX_LAG = "log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"
PER_IP = "max.connections.per.ip"


def add_stores(node):
    node.certificate("renewed", "node")
    node.trust_store("with-renewed", "node", "renewed")
    node.trust_store("without-alice", "node", "bob")
    node.trust_store("without-node", "alice", "bob")
    (node.folder / "text.pem").write_text("no certificate\n")


SEQUENCES = {
    "compaction lags of brokers": [
        ("default", {MIN_LAG: "10", MAX_LAG: "9"}, 0),
        ("default", {MAX_LAG: None}, 0),
        ("topic", {"max.compaction.lag.ms": "9"}, 40),
        ("topic", {"max.compaction.lag.ms": "10"}, 0),
    ],
    "compaction lags of a topic": [
        ("topic", {"min.compaction.lag.ms": "10", "max.compaction.lag.ms": "9"}, 40),
        ("topic", {"min.compaction.lag.ms": "10", "max.compaction.lag.ms": "10"}, 0),
        ("topic", {"max.compaction.lag.ms": "9"}, 40),
        ("default", {MAX_LAG: "5"}, 0),
        ("topic", {"max.compaction.lag.ms": None}, 40),
    ],
    "local retention by time": [
        ("default", {"log.retention.ms": "-1", "log.local.retention.ms": "-1"}, 0),
        ("default", {"log.retention.ms": None}, 42),
        ("broker", {"log.retention.ms": "900000"}, 42),
        ("broker", {"log.retention.ms": "900000", "log.local.retention.ms": "900001"}, 42),
        ("broker", {"log.retention.ms": "900000", "log.local.retention.ms": "900000"}, 0),
        ("broker", {"log.local.retention.ms": None}, 42),
        ("broker", {"log.retention.ms": "-5", "log.local.retention.ms": "900000"}, 0),
    ],
    "local retention by size": [
        ("default", {"log.retention.bytes": "1000", "log.local.retention.bytes": "-1"}, 42),
        ("default", {"log.retention.bytes": "1000", "log.local.retention.bytes": "1001"}, 42),
        ("default", {"log.retention.bytes": "0", "log.local.retention.bytes": "1"}, 42),
        ("default", {"log.retention.bytes": "-2", "log.local.retention.bytes": "1"}, 0),
        ("default", {"log.retention.bytes": "1000", "log.local.retention.bytes": "1000"}, 0),
        ("broker", {"log.retention.bytes": "999"}, 42),
        ("topic", {"retention.bytes": "10", "local.retention.bytes": "11"}, 0),
    ],
    "the other units of time": [
        ("default", {"log.retention.hours": "1"}, 42),
        ("default", {"log.retention.minutes": "60"}, 42),
        ("broker", {"log.roll.hours": "1"}, 42),
        ("broker", {"log.retention.ms": " 0 "}, 42),
        ("broker", {"log.retention.ms": "-0"}, 42),
        ("broker", {"log.retention.ms": "+900000"}, 0),
    ],
    "threads in steps": [
        ("default", {"num.replica.fetchers": "4"}, 42),
        ("default", {"num.replica.fetchers": "2"}, 0),
        ("broker", {"num.replica.fetchers": "4"}, 0),
        ("broker", {"num.replica.fetchers": "1"}, 42),
        ("default", {"num.replica.fetchers": None}, 0),
        ("broker", {"num.replica.fetchers": None}, 42),
        ("broker", {"num.replica.fetchers": "2"}, 0),
    ],
    "the memory of the cleaner": [
        ("default", {"log.cleaner.dedupe.buffer.size": "1048576"}, 42),
        ("default", {"log.cleaner.dedupe.buffer.size": "1048577"}, 0),
        ("broker", {"log.cleaner.threads": "2"}, 42),
        ("broker", {"log.cleaner.threads": "2", "log.cleaner.dedupe.buffer.size": "2097153"}, 42),
        ("broker", {"log.cleaner.threads": "2", "log.cleaner.dedupe.buffer.size": "2097154"}, 0),
        ("broker", {"log.cleaner.dedupe.buffer.size": None}, 42),
    ],
    "connections of addresses": [
        ("default", {PER_IP: "0", f"{PER_IP}.overrides": "127.0.0.1:100"}, 0),
        ("default", {f"{PER_IP}.overrides": None}, 42),
        ("broker", {f"{PER_IP}.overrides": ""}, 42),
        ("broker", {f"{PER_IP}.overrides": "127.0.0.1:200"}, 0),
    ],
    "lists": [
        ("default", {"log.cleanup.policy": (APPEND, "compact")}, 0),
        ("default", {"log.cleanup.policy": (APPEND, "x")}, 42),
        ("default", {"log.cleanup.policy": (SUBTRACT, "compact,x")}, 0),
        ("default", {"log.retention.ms": (APPEND, "1")}, 40),
        ("broker", {"cordoned.log.dirs": (APPEND, "/elsewhere")}, 42),
        ("broker", {"cordoned.log.dirs": (APPEND, "@data")}, 0),
        ("broker", {"cordoned.log.dirs": (APPEND, "*")}, 42),
    ],
    "one invalid value among valid ones": [
        ("default", {"message.max.bytes": "2000000", "log.roll.ms": "-1"}, 42),
        ("topic", {"max.message.bytes": "2000000", "segment.ms": "-1"}, 40),
        ("group", {"consumer.session.timeout.ms": "50000", "consumer.heartbeat.interval.ms": "1"}, 40),
    ],
    "configs of brokers with the prefix of a listener": [
        ("broker", {"listener.name.ssl.log.retention.ms": "0"}, 0),
        ("broker", {"listener.name.ssl.log.retention.ms": "x"}, 42),
        ("default", {"listener.name.ssl.log.retention.ms": "900000"}, 42),
        ("broker", {"listener.name.other.ssl.keystore.location": "@missing.pem"}, 0),
        ("default", {SSL + "keystore.location": "@node.pem"}, 42),
    ],
    "key stores": [
        ("broker", {SSL + "keystore.location": "@missing.pem"}, 42),
        ("broker", {SSL + "keystore.location": "@text.pem"}, 42),
        ("broker", {SSL + "keystore.location": "@node.crt"}, 42),
        ("broker", {SSL + "keystore.location": "@"}, 42),
        ("broker", {SSL + "keystore.location": ""}, 42),
        ("broker", {SSL + "keystore.location": "@alice.pem"}, 42),
        ("broker", {SSL + "keystore.type": "PKCS12"}, 42),
        ("broker", {SSL + "keystore.type": "x"}, 42),
        ("broker", {SSL + "keystore.password": "x"}, 42),
        ("broker", {SSL + "keystore.key": "x"}, 42),
        ("broker", {SSL + "keystore.certificate.chain": "x"}, 42),
        ("broker", {SSL + "keystore.location": "@renewed.pem"}, 0),
    ],
    "trust stores": [
        ("broker", {SSL + "truststore.location": "@missing.pem"}, 42),
        ("broker", {SSL + "truststore.location": "@text.pem"}, 42),
        ("broker", {SSL + "truststore.location": ""}, 42),
        ("broker", {SSL + "truststore.type": "JKS"}, 42),
        ("broker", {SSL + "truststore.password": "x"}, 42),
        ("broker", {SSL + "truststore.certificates": "x"}, 42),
        ("broker", {SSL + "truststore.location": "@without-node.pem"}, 0),
    ],
    "stores with which brokers could not reach each other": [
        ("broker", {INTERNAL + "truststore.location": "@without-node.pem"}, 42),
        ("broker", {INTERNAL + "keystore.location": "@renewed.pem"}, 42),
        (
            "broker",
            {INTERNAL + "keystore.location": "@renewed.pem", INTERNAL + "truststore.location": "@with-renewed.pem"},
            42,
        ),
        ("broker", {INTERNAL + "truststore.location": "@with-renewed.pem"}, 0),
        ("broker", {INTERNAL + "keystore.location": "@renewed.pem"}, 0),
        ("broker", {INTERNAL + "truststore.location": None}, 42),
        ("broker", {INTERNAL + "keystore.location": None}, 0),
    ],
}
