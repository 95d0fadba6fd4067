#!/usr/bin/env python3
"""`make verify`: runs the checks that are too long for `make test`.

A step that has passed is not repeated until the sources change, so the same command continues after an interruption or a
failure. .local/verify has the output of each step, and state.json with the commit on which each part last passed.
"""
import argparse
import contextlib
import fcntl
import hashlib
import json
import os
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
FOLDER = ROOT / ".local" / "verify"
PROGRAM = ".build/release/apus"
SEEDS = 1000
SIGNALS = (signal.SIGHUP, signal.SIGINT, signal.SIGTERM)
# The Swift tests with Apache Kafka would skip themselves.
NEEDS_KAFKA = 'test -d "${KAFKA_HOME:?see scripts/kafka/README.md}"'
# Variables with these prefixes would narrow a step, which would then count as passed.
NARROWING = ("APUS_MUTANT", "APUS_TEST_STORE", "FUZZ_", "PYTEST_")


@dataclass
class Part:
    # Shell commands by the name of the step.
    steps: dict[str, str]
    # The make targets that the steps need.
    needs: tuple[str, ...] = ("release",)


@dataclass
class Record:
    # The sources on which all steps have last passed, and when.
    passed: str = ""
    date: str = ""
    # The sources on which the steps in `done` have passed.
    sources: str = ""
    done: list[str] = field(default_factory=list)


def git(*arguments: str) -> bytes:
    return subprocess.run(["git", *arguments], cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout


def current_sources() -> str:
    """The commit, followed by a digest of the uncommitted changes if there are any."""
    changes = git("diff", "--binary", "--no-ext-diff", "--no-textconv", "HEAD")
    for name in git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0"):
        if (file := ROOT / os.fsdecode(name)).is_file():
            changes += name + file.read_bytes()
    commit = git("rev-parse", "HEAD").decode()[:10]
    return f"{commit}+{hashlib.sha256(changes).hexdigest()[:6]}" if changes else commit


def chaos(scenarios: list[str], options: str) -> Part:
    """A scenario that fails leaves the logs and data of its nodes in .local/chaos-failed, until its next run."""
    steps = {}
    for name in scenarios:
        folder = f".local/chaos-failed/{name}{options.replace('--', '-').replace(' ', '-')}"
        run = f"{PROGRAM} chaos run chaos/{name}.yaml {options} --report .local/chaos --dir {folder}"
        steps[name] = f"rm -rf {folder} && {run} && rm -rf {folder}"
    return Part(steps)


def stores(scenarios: list[str], clients: str) -> Part:
    """The tests of the object store and its scenarios, on real servers."""
    tests = "test_s3.py or test_cold_reads.py or test_cloud_recovery.py or test_store_contract.py"
    # The faults of the other scenarios act on a directory.
    scenarios = [name for name in scenarios if name not in ("slow-store", "store-down")]
    steps = {}
    for server in ("minio", "seaweedfs"):
        steps[f"{server}-tests"] = f"APUS_TEST_STORE={server} {clients} -k '{tests}'"
        run = f".local/venv/bin/python Tests/Compatibility/support/s3_servers.py {server} {PROGRAM} chaos run --store s3://bucket/apus"
        steps |= {f"{server}-{kind}-{name}": f"{run} chaos/{name}.yaml --storage {kind} --report .local/chaos-{server}"
                  for kind in ("cloud", "tiered") for name in scenarios}
    return Part(steps, needs=("setup", "setup-stores", "release"))


def parts(sources: str) -> dict[str, Part]:
    """All parts, in the order in which they run."""
    scenarios = sorted(path.stem for path in ROOT.glob("chaos/*.yaml"))
    with_store = (ROOT / "chaos" / "with-store.txt").read_text(encoding="utf-8").split()
    clients = f"APUS={shlex.quote(str(ROOT / PROGRAM))} scripts/compatibility.sh -n 3"
    files = sorted(path.name for path in ROOT.glob("Tests/Compatibility/**/test_*.py"))
    # A step has enough files to keep three processes busy.
    groups = [files[start:start + 15] for start in range(0, len(files), 15)]
    # Each commit has its own seeds.
    first = int(sources[:10], 16)
    # Not simulate.sh, whose record of progress would also count the seeds that have run on other sources.
    simulate = "scripts/release.sh apus-simulate && .build/release/apus-simulate --failures .local/verify/seeds/failures.jsonl"
    # Other ports than those of `make demo`, whose cluster may still run.
    demo = f"rm -rf .local/verify/demo && {PROGRAM} demo --stop --port 10092 --dir .local/verify/demo"
    return {
        "release": Part({"optimized": f"{PROGRAM} --version | grep -x 'apus [0-9.]*'", "demo": demo}),
        "growth": Part({"all": f"APUS={PROGRAM} scripts/growth.sh"}, needs=("setup", "release")),
        "seeds": Part({
            f"from-{start}": f"{simulate} --seeds {start}..{start + 249}" for start in range(first, first + SEEDS, 250)}),
        "clients": Part({"gate": f"{clients} --gate"} | {
            f"from-{Path(group[0]).stem}": f"{clients} --rest -k '{' or '.join(group)}'" for group in groups},
            needs=("setup-verify", "release")),
        "proxy": Part({"all": f"{clients} --proxy"}, needs=("setup-verify", "release")),
        "file-systems": Part({kind: f"APUS={PROGRAM} scripts/file_systems.sh {kind}"
                              for kind in ("ext4", "xfs", "tmpfs", "overlay", "full")},
                             needs=("setup-verify", "release")),
        "power-cuts": Part({"all": f"APUS={PROGRAM} scripts/power_cuts.sh"}, needs=("setup", "setup-verify", "release")),
        "upgrades": Part({"all": f"APUS={PROGRAM} scripts/upgrades.sh"}, needs=("setup", "release")),
        "chaos": chaos(scenarios, ""),
        "chaos-secured": chaos(scenarios, "--secured"),
        "chaos-tiered": chaos(with_store, "--storage tiered"),
        "chaos-cloud": chaos(with_store, "--storage cloud"),
        "stores": stores(with_store, clients),
        "tables": Part({path.stem: f"APUS={PROGRAM} scripts/tables.sh -k {path.name}"
                        for path in sorted(ROOT.glob("Tests/Tables/test_*.py"))},
                       needs=("setup-verify", "setup-readers", "setup-stores", "release")),
        "requests": Part({
            f"nodes-{nodes}": f"FUZZ_SECONDS=120 FUZZ_NODES={nodes} FUZZ_SEED={first} scripts/fuzz.sh" for nodes in (1, 3)}),
        "soak": Part({"hour": "MAKEFLAGS= SOAK_MINUTES=60 make soak"}),
        "packaging": Part({"all": f"OPERATOR_SEEDS={first} packaging/check.sh {PROGRAM}"}),
        "repetitions": Part({"all": NEEDS_KAFKA + ' && APUS_THOROUGH=1 "${SWIFT:-swift}" test --disable-xctest'},
                            needs=("setup-build",)),
        "mutants": Part({"all": "scripts/mutants.py"}, needs=("setup-build",)),
        "libfuzzer": Part({"all": "FUZZ_SECONDS=600 scripts/fuzz_inputs.py"}, needs=("setup-build",)),
        "sanitizers": Part({name: f"{NEEDS_KAFKA} && scripts/sanitize.sh {name}" for name in ("address", "thread")},
                           needs=("setup-build",)),
    }


def load() -> dict[str, Record]:
    file = FOLDER / "state.json"
    if not file.exists():
        return {}
    try:
        return {name: Record(**fields) for name, fields in json.loads(file.read_text(encoding="utf-8")).items()}
    except (ValueError, TypeError, AttributeError) as error:
        sys.exit(f"verify: cannot read {file}: {error}. Delete it to start again.")


def save(records: dict[str, Record]) -> None:
    """After kill -9, the file has the old records or the new ones."""
    temporary = FOLDER / "state.new"
    temporary.write_text(json.dumps({name: asdict(record) for name, record in records.items()}, indent=2), encoding="utf-8")
    temporary.replace(FOLDER / "state.json")


def lock() -> None:
    """Waits for other runs, which share the record and the build. Steps inherit the lock, because one outlives kill -9."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    descriptor = os.open(FOLDER / "lock", os.O_CREAT | os.O_RDWR)
    os.set_inheritable(descriptor, True)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print("verify: waiting for another run or its step; `fuser .local/verify/lock` names it", flush=True)
        fcntl.flock(descriptor, fcntl.LOCK_EX)


def defer_signals() -> Callable[[], None]:
    """Holds interruptions back until the result is called. It sets no signal mask, which a step would inherit."""
    arrived: list[int] = []
    handlers = {number: signal.signal(number, lambda received, _: arrived.append(received))
                for number in SIGNALS if signal.getsignal(number) != signal.SIG_IGN}

    def resume() -> None:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        if arrived:
            raise KeyboardInterrupt

    return resume


def run_step(name: str, command: str) -> bool:
    log = FOLDER / f"{name}.log"
    log.parent.mkdir(parents=True, exist_ok=True)
    print(f"{name}: ", end="", flush=True)
    started = time.monotonic()
    # As in CI, a test whose tool is missing fails. A part would otherwise count as passed without it.
    variables = {name: value for name, value in os.environ.items() if not name.startswith(NARROWING)} | {"CI": "true"}
    # With the trap, an interrupted shell waits until its command has cleaned up, and starts no further command.
    script = f"trap 'exit 130' INT; {command}"
    # An interruption within Popen would leave the step running.
    resume_signals = defer_signals()
    with log.open("wb") as output, subprocess.Popen(script, shell=True, cwd=ROOT, env=variables, start_new_session=True,
                                                    close_fds=False, stdin=subprocess.DEVNULL, stdout=output,
                                                    stderr=subprocess.STDOUT) as step:
        try:
            resume_signals()
            status = step.wait()
        except KeyboardInterrupt:
            # The next run repeats this step, and needs its ports and files.
            with contextlib.suppress(ProcessLookupError):
                os.killpg(step.pid, signal.SIGINT)
            step.wait()
            raise
        finally:
            # What a step leaves running would keep the lock.
            with contextlib.suppress(ProcessLookupError):
                os.killpg(step.pid, signal.SIGKILL)
    seconds = f"{time.monotonic() - started:.0f} s"
    print(f"passed in {seconds}" if status == 0 else f"FAILED after {seconds}; see {log.relative_to(ROOT)}\n    {command}",
          flush=True)
    return status == 0


def run_part(name: str, part: Part, sources: str, records: dict[str, Record]) -> bool:
    record = records[name]
    pending = {step: command for step, command in part.steps.items() if step not in record.done}
    # With the flags of `make -i verify` or `make -n verify`, a build that has failed or not run would count.
    build = ["env", "MAKEFLAGS=", "make", "--no-print-directory", *part.needs]
    if pending and subprocess.run(build, cwd=ROOT, check=False).returncode != 0:
        return False
    for step, command in pending.items():
        is_passed = run_step(f"{name}/{step}", command)
        if current_sources() != sources:
            sys.exit("verify: the sources have changed during a step, so its result does not count. Run it again.")
        if is_passed:
            record.done.append(step)
            save(records)
    if not part.steps or not set(part.steps) <= set(record.done):
        return False
    if pending or record.passed != sources:
        record.passed, record.date = sources, time.strftime("%Y-%m-%d")
        save(records)
    return True


def status(part: Part, record: Record, sources: str) -> str:
    last = f"last passed on {record.passed} ({record.date})" if record.passed else "never passed"
    done = len(record.done) if record.sources == sources else 0
    return f"{done:3} of {len(part.steps):2} steps   {last}"


def main() -> int:
    if not (ROOT / ".git").exists():
        sys.exit("verify: it records results by commit, so run it in a clone of the repository")
    sources = current_sources()
    known = parts(sources)
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"default: all of {', '.join(known)}")
    parser.add_argument("--again", action="store_true", help="also repeat the steps that have passed")
    parser.add_argument("--status", action="store_true", help="only show what has passed")
    options = parser.parse_args()
    if unknown := [name for name in options.parts if name not in known]:
        parser.error(f"there is no part '{unknown[0]}'; the parts are {', '.join(known)}")
    if not options.status:
        lock()
        # They may have changed during the wait.
        sources = current_sources()
        known = parts(sources)
    records = {name: Record() for name in known} | load()
    selected = [] if options.status else [name for name in known if name in (options.parts or known)]
    for name in selected:
        if options.again or records[name].sources != sources:
            records[name].sources, records[name].done = sources, []
            save(records)
    failed = [name for name in selected if not run_part(name, known[name], sources, records)]
    print(f"\non {sources}:")
    for name, part in known.items():
        print(f"{name:14} {status(part, records[name], sources)}{'   FAILED' if name in failed else ''}")
    return 1 if failed else 0


if __name__ == "__main__":
    for number in SIGNALS:
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("\nverify: interrupted. The same command continues with this step.")
