#!/usr/bin/env python3
"""Tests all readers of untrusted bytes with generated inputs, using libFuzzer and the address sanitizer.

    FUZZ_SECONDS=60    the total duration; readers run in parallel, one per core
    FUZZ_RUNS=N        the total number of inputs, instead of a duration; slow readers get fewer
    FUZZ_READERS=a,b   only some of the readers in Sources/Tools/InputReaders
    --update-corpus    adds the smallest inputs with additional coverage to the checked-in corpus

Inputs with additional coverage are kept in .local/inputs for the next run. Prints a line for each reader. For a failure, it
also prints how to repeat it, and exits with 1.
"""
import argparse
import base64
import hashlib
import math
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from input_seeds import ROOT, seeds

CORPUS = ROOT / "Tests" / "Tools" / "InputReadersTests" / "Corpus"
WORK = ROOT / ".local" / "inputs"
BUILD = [
    os.environ.get("SWIFT", "swift"), "build", "-c", "release", "--product", "apus-fuzz-inputs", "--scratch-path", ".build/inputs",
    "--sanitize", "fuzzer", "-Xswiftc", "-sanitize=address,fuzzer", "-Xswiftc", "-DLIBFUZZER",
]
PROGRAM = ROOT / ".build" / "inputs" / "release" / "apus-fuzz-inputs"
# The maximum size of an input in bytes.
BYTES_MAX = 4096
# The maximum size of a single allocation in MiB. An array in a message has at most as many elements as there are bytes left,
# and each takes less than 1000 bytes. Decompressed records may take 64 MiB, and the row of a record in a table
# 40 MiB, in memory that doubles.
MEMORY_MAX = {"records": 65, "logs": 65, "avro": 81, "proto": 81}
MEMORY_MAX_OTHERS = 4
# The share of slow readers in the inputs of a run.
SHARES = {"configurations": 0.03, "logs": 0.2}
# The maximum size of the checked-in corpus of a reader, in bytes before Base64.
CORPUS_BYTES_MAX = 15_000


def name(content: bytes) -> str:
    return hashlib.sha1(content).hexdigest()


def write(folder: Path, inputs) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for content in inputs:
        (folder / name(content)).write_bytes(content)


def checked_in(reader: str) -> list[bytes]:
    return [base64.b64decode(line) for line in (CORPUS / f"{reader}.txt").read_text().splitlines()]


def run(reader: str, *arguments: str) -> subprocess.CompletedProcess:
    # A crashed program must exit without running Swift's backtracer.
    environment = os.environ | {
        "APUS_READER": reader, "SWIFT_BACKTRACE": "enable=no", "ASAN_OPTIONS": "detect_leaks=0"}
    command = [str(PROGRAM), f"-max_len={BYTES_MAX}", *arguments]
    return subprocess.run(command, cwd=WORK / reader, env=environment, capture_output=True, text=True, errors="replace")


def fuzz(reader: str, limit: str) -> bool:
    """Runs one reader. Returns False if an input made it crash."""
    folder = WORK / reader
    write(folder / "seeds", seeds(reader) + checked_in(reader))
    for part in ("found", "findings"):
        (folder / part).mkdir(exist_ok=True)
    result = run(
        reader, limit, f"-malloc_limit_mb={MEMORY_MAX.get(reader, MEMORY_MAX_OTHERS)}", "-rss_limit_mb=2048",
        "-timeout=60", "-print_final_stats=1", "-artifact_prefix=findings/", "found", "seeds")
    (folder / "log.txt").write_text(result.stderr)

    def last(pattern: str) -> str:
        found = re.findall(pattern, result.stderr)
        return found[-1] if found else "?"

    count, rate = last(r"number_of_executed_units: (\d+)"), last(r"average_exec_per_sec: +(\d+)")
    coverage = last(r"cov: (\d+)")
    print(f"{reader}: {count} inputs, {rate} a second, {coverage} places reached", flush=True)
    if result.returncode == 0:
        return True
    reason = re.search(r"^(?:.*Fatal error.*|.*ERROR: .*|.*runtime failure.*)$", result.stderr, re.M)
    finding = re.search(r"Test unit written to (\S+)", result.stderr)
    print(f"{reader}: {reason[0].strip() if reason else f'ended with {result.returncode}'}", file=sys.stderr)
    if finding:
        file = folder / finding[1]
        print(
            f"    APUS_READER={reader} {PROGRAM.relative_to(ROOT)} {file.relative_to(ROOT)}\n"
            f"    for Corpus/{reader}.txt: {base64.b64encode(file.read_bytes()).decode()}", file=sys.stderr)
    return False


def update_corpus(reader: str) -> None:
    """Adds the shortest new inputs with additional coverage to the corpus, up to its size limit."""
    folder = WORK / reader
    shutil.rmtree(folder / "merged", ignore_errors=True)
    kept = checked_in(reader)
    write(folder / "merged", seeds(reader) + kept)
    before = {file.name for file in (folder / "merged").iterdir()}
    run(reader, "-merge=1", "merged", "found").check_returncode()
    size = sum(map(len, kept))
    for file in sorted((folder / "merged").iterdir(), key=lambda file: (file.stat().st_size, file.name)):
        if file.name not in before and size + file.stat().st_size <= CORPUS_BYTES_MAX:
            kept.append(file.read_bytes())
            size += len(kept[-1])
    lines = sorted({base64.b64encode(content).decode() for content in kept})
    (CORPUS / f"{reader}.txt").write_text("".join(line + "\n" for line in lines))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--update-corpus", action="store_true")
    options = parser.parse_args()
    readers = sorted(file.stem for file in CORPUS.glob("*.txt"))
    if chosen := os.environ.get("FUZZ_READERS"):
        readers = chosen.split(",")
    # With debug information, the report of a finding has its lines.
    subprocess.run(BUILD, cwd=ROOT, env=os.environ | {"APUS_DEBUG": "1"}, check=True)
    cores = os.cpu_count() or 1
    runs = int(os.environ.get("FUZZ_RUNS", "0"))
    seconds = int(os.environ.get("FUZZ_SECONDS", "60"))
    shares = sum(SHARES.get(reader, 1) for reader in readers)

    def limit(reader: str) -> str:
        if runs:
            return f"-runs={math.ceil(runs * SHARES.get(reader, 1) / shares)}"
        return f"-max_total_time={max(1, seconds * min(cores, len(readers)) // len(readers))}"

    with ThreadPoolExecutor(cores) as pool:
        outcomes = list(pool.map(lambda reader: fuzz(reader, limit(reader)), readers))
    if options.update_corpus:
        for reader in readers:
            update_corpus(reader)
    return 0 if all(outcomes) else 1


sys.exit(main())
