"""Java programs that run with the client library of any release of Kafka."""

from cluster import ROOT, java, kafka_home

CLIENTS = kafka_home() / "clients"
OLD_CODECS = ["none", "gzip", "snappy", "lz4"]
# zstd is supported since 2.1.
GENERATIONS = {"0.9.0.1": OLD_CODECS, "0.10.2.2": OLD_CODECS, "0.11.0.3": OLD_CODECS, "1.1.1": OLD_CODECS,
               "2.8.2": OLD_CODECS + ["zstd"], "3.9.2": OLD_CODECS + ["zstd"], "4.4.0": OLD_CODECS + ["zstd"]}


class JavaClient:
    """Java programs of the folder `programs` with the client library of a release."""

    def __init__(self, release, folder, programs=("Generations",), libraries=()):
        self.folder = folder / release
        jars = ":".join(map(str, [*sorted((CLIENTS / release).glob("*.jar")), *libraries]))
        self.classes = f"{self.folder}/:{jars}"
        java("javac", "", "-nowarn", "-d", self.folder, "-cp", jars,
             *(ROOT / "Tests" / "Compatibility" / "programs" / f"{name}.java" for name in programs))

    def run(self, brokers, *arguments):
        return java(self.classes, "Generations", brokers, *arguments).splitlines()
