"""Creates the first inputs for the readers of `make fuzz-inputs` from the golden files of the tests."""
import re
import struct
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
FORMATS = ROOT / "Tests" / "Base"
LOGS = ROOT / "Tests" / "Base" / "LogTests" / "LogStorage"
APIS = ROOT / "Sources" / "Base" / "Messages" / "KafkaProtocol" / "Generated" / "APITable+Rows.swift"
STORED = ROOT / "Sources" / "Base" / "Messages" / "KafkaStoredMessages" / "Generated" / "StoredMessages.swift"
# Long files are truncated, because mutations of short inputs find more.
LOG_BYTES = 1500


def golden(file: Path):
    """The version and the bytes of each sample."""
    for line in file.read_text().splitlines():
        if not line.startswith("#"):
            version, digits, _ = line.split("\t", 2)
            yield int(version), bytes.fromhex(digits)


def apis():
    """The name, key and first flexible version of every API."""
    text = APIS.read_text()
    keys = dict(re.findall(r"static let (\w+) = APIKey\(rawValue: (\d+)\)", text))
    for case, name, flexible in re.findall(r'\.(\w+), "(\w+)", \d+\.\.\.\d+, flexibleFrom: (\w+)', text):
        yield name, int(keys[case]), 1 << 15 if flexible == "nil" else int(flexible)


def requests():
    for name, key, flexible in apis():
        for version, body in golden(FORMATS / "MessagesTests" / "KafkaProtocol" / "Golden" / f"{name}Request.golden"):
            yield struct.pack(">hhihs", key, version, 7, 1, b"c") + (b"\0" if version >= flexible else b"") + body


def responses():
    for name, key, flexible in apis():
        for version, body in golden(FORMATS / "MessagesTests" / "KafkaProtocol" / "Golden" / f"{name}Response.golden"):
            has_tags = version >= flexible and name != "ApiVersions"
            yield struct.pack(">hhi", key, version, 7) + (b"\0" if has_tags else b"") + body


def stored():
    for index, name in enumerate(re.findall(r"(\w+)\.self", STORED.read_text())):
        file = FORMATS / "MessagesTests" / "KafkaStoredMessages" / "StoredGolden" / f"{name}.golden"
        for version, body in golden(file) if file.is_file() else []:
            yield bytes([index, version]) + body


def records():
    for file in sorted((FORMATS / "WireTests" / "KafkaRecords" / "Golden").glob("*.log")):
        content = file.read_bytes()
        for choice in (0, 1 | 2 | 4 << 2, 1 << 2, 2 << 2, 3 << 2, 32, 64):
            yield bytes([choice]) + content
        # A produce request contains one batch per partition.
        yield b"\0" + content[:12 + int.from_bytes(content[8:12], "big")]


def logs():
    def content(file: Path) -> bytes:
        return file.read_bytes()[:LOG_BYTES] if file.is_file() else b""

    for checkpoint in sorted(LOGS.rglob("leader-epoch-checkpoint")):
        folder = checkpoint.parent
        first, *others = sorted(folder.glob("*.log"))
        second = int(others[0].stem) if others else 0
        files = [content(first.with_suffix(f".{kind}")) for kind in ("index", "timeindex", "txnindex")]
        files += [content(folder / f"{second:020}.snapshot"), content(checkpoint), content(first)]
        sizes = struct.pack(">7H", *map(len, files), second)
        for flags in (0, 1, 2, 10):
            yield bytes([flags]) + sizes + b"".join(files) + (content(others[0]) if others else b"")


def files():
    names = {"meta.properties": 3, "quorum-state": 5, "partition.metadata": 6, "bootstrap.checkpoint": 1}
    for file in sorted((ROOT / "Tests").rglob("*")):
        choice = names.get(file.name, 7 if file.name.endswith("-offset-checkpoint") else None)
        choice = 2 if file.suffix == ".snapshot" else choice
        if choice is not None and file.is_file():
            yield bytes([choice]) + file.read_bytes()
    for name in (".0123456789abcdef0123456789abcdef-delete", "", ".0123456789abcdef0123456789abcdef-future"):
        yield b"\0orders-12" + name.encode()
    yield b"\x0000000000000000000040.timeindex"
    yield b"\x0000000000000000000909-0000000002.checkpoint"
    yield b'\4{"version":0,"brokerEpoch":12}'


def configurations():
    for file in sorted((ROOT / "cluster-configs").rglob("*.properties")):
        yield b"\0" + file.read_bytes()
    values = FORMATS / "ConfigurationTests" / "Fixtures" / "config-values-kafka-4.3.1.tsv"
    for line in values.read_text().splitlines()[:: 20]:
        fields = line.split("\t")
        if len(fields) > 2:
            yield b"\1" + f"{fields[1]}={fields[2]}".encode()
    module = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="\\x" user_a=b;'
    yield b"\2" + module.encode()
    yield b"\3" + f"/* all */ KafkaServer {{ {module} {module} }}; // end".encode()
    yield b"\4" + b"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L,\nRULE:.*/x/,DEFAULT"
    yield b"\5" + b"CN=kafka-1.example,OU=servers,O=Example"


SEEDS = {
    "requests": requests, "responses": responses, "stored": stored, "records": records, "logs": logs, "files": files,
    "configurations": configurations,
}


def seeds(reader: str) -> list[bytes]:
    """The first inputs of `reader`; empty if there are only those in its corpus."""
    return list(SEEDS[reader]()) if reader in SEEDS else []
