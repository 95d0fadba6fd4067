"""Runs tests and simulations with one mutant or with none, and searches for one that kills a mutant."""
import json
import math
import os
import re
import select
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from mutant_files import Mutant

SIMULATION = "simulation"
# The tests of the targets that a mutant changes.
OWN_TESTS = ""
SCENARIOS = r"SimulationTests\.\w+Scenarios/"
# The other tests with whole nodes, which reach the code of all targets.
NODE_TESTS = r"BrokerTests\.|SimulationTests\.\w+Tests/"
# The rounds of a search, the cheapest first: the tests, and the processor seconds after which one is left for later.
ROUNDS = [(OWN_TESTS, 0.15), (SCENARIOS, 0.6), (OWN_TESTS, 1.5), (NODE_TESTS, 0.3), (SCENARIOS, math.inf),
          (OWN_TESTS, math.inf), (NODE_TESTS, math.inf)]
# A test or a seed that takes longer than this hangs.
HANG_SECONDS = 120.0


@dataclass
class Outcome:
    """How a process of tests has ended."""
    passed: set[str] = field(default_factory=set)
    # The first test that did not pass, and why.
    failed: str = ""
    reason: str = ""
    hangs: bool = False
    # It was stopped because it needs more than its budget.
    is_slow: bool = False


def lines(descriptor: int) -> Iterator[str]:
    """The lines of a pipe, and an empty one for each pause. Raises `TimeoutError` if the writer hangs."""
    rest, heard = b"", time.monotonic()
    while True:
        if not select.select([descriptor], [], [], 0.1)[0]:
            if time.monotonic() - heard > HANG_SECONDS:
                raise TimeoutError
            yield ""
            continue
        more, heard = os.read(descriptor, 1 << 16), time.monotonic()
        if not more:
            return
        *complete, rest = (rest + more).split(b"\n")
        yield from (line.decode(errors="replace") for line in complete)


def processor_seconds(process: int) -> float:
    """The user and system time of a child process. Unlike the elapsed time, it does not depend on the machine's load."""
    fields = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def any_of(tests: set[str]) -> str:
    """A pattern for these tests. It names each suite once, because Swift's regular expressions are slow."""
    suites: dict[str, list[str]] = {}
    for test in sorted(tests):
        suite, slash, function = test.rpartition("/")
        suites.setdefault(suite + slash, []).append(re.escape(function))
    return "^(?:" + "|".join(f"{re.escape(suite)}(?:{'|'.join(names)})" for suite, names in suites.items()) + ")"


class Killers:
    """The programs of the copy with the mutants. Threads may share it."""

    def __init__(self, tree: Path, seconds: float) -> None:
        """`seconds` limits the simulations for one mutant."""
        self.tree = tree
        self.seconds = seconds
        self.controls: dict[str, str] = {}
        # The processor seconds that each test has needed at least, and the tests that have not killed each mutant.
        self.costs: dict[str, float] = {}
        self.tried: dict[str, set[str]] = {}

    def start(self, program: str, arguments: list[str], mutant: str, output: int) -> "subprocess.Popen[bytes]":
        """Starts a program. Only the simulator writes its standard output to `output`; the tests open it by name."""
        environment = {**os.environ, "APUS_MUTANT": mutant, "APUS_THOROUGH": "1", "SWIFT_BACKTRACE": "enable=no"}
        try:
            return subprocess.Popen(
                [self.tree / ".build" / "debug" / program, *arguments], cwd=self.tree, env=environment, pass_fds=[output],
                stdout=output if program == "apus-simulate" else subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        finally:
            os.close(output)

    # Tests

    def test(self, mutant: str, pattern: str, skipped: set[str] | None = None, budget: float = math.inf) -> Outcome:
        """Runs the tests whose ids match, one after the other, until the first one fails."""
        events, output = os.pipe()
        arguments = ["--testing-library", "swift-testing", "--no-parallel", "--filter", pattern,
                     "--event-stream-version", "0", "--event-stream-output-path", f"/dev/fd/{output}",
                     *(["--skip", any_of(skipped)] if skipped else [])]
        process = self.start("apusPackageTests.xctest", arguments, mutant, output)
        passed: set[str] = set()
        running, began = "", 0.0
        try:
            for line in lines(events):
                if running:
                    cost = processor_seconds(process.pid) - began
                    self.costs[running] = max(cost, self.costs.get(running, 0))
                    if cost > budget and not line:
                        return Outcome(passed, running, is_slow=True)
                if not line:
                    continue
                event = json.loads(line)["payload"]
                # The id of a test function ends with its place in the file. The id of a suite does not.
                test, _, place = event.get("testID", "").rpartition("/")
                if ":" not in place:
                    continue
                if event["kind"] == "testStarted":
                    running, began = test, processor_seconds(process.pid)
                elif event["kind"] == "issueRecorded" and not event["issue"]["isKnown"]:
                    return Outcome(passed, test, event["messages"][0]["text"].split("\n")[0])
                elif event["kind"] == "testEnded":
                    passed.add(test)
                    running = ""
            return Outcome(passed, running, f"the process ends with status {process.wait()}")
        except TimeoutError:
            return Outcome(passed, running, "it hangs", hangs=True)
        finally:
            process.kill()
            process.wait()
            os.close(events)

    def control(self, test: str) -> str:
        """Why a test does not pass without a mutant; empty if it does."""
        if test not in self.controls:
            outcome = self.test("", any_of({test}))
            self.controls[test] = outcome.reason if outcome.failed else "" if outcome.passed else "there is no such test"
        return self.controls[test]

    # Simulations

    def violations(self, mutant: str, seeds: range, options: list[str], deadline: float) -> Iterator[tuple[int, str]]:
        """Simulates seeds until the deadline, and yields those that break an invariant or end the process."""
        first = seeds.start
        while first < seeds.stop and time.monotonic() < deadline:
            reports, output = os.pipe()
            arguments = ["--worker", "--seeds", f"{first}..{seeds.stop - 1}", *options]
            process = self.start("apus-simulate", arguments, mutant, output)
            try:
                for line in lines(reports):
                    if line.startswith("begin "):
                        first = int(line.split()[1])
                    elif line.startswith("{") and (broken := json.loads(line).get("broken")):
                        yield first, broken
                    if time.monotonic() > deadline:
                        return
                if process.wait() >= 0:
                    return
                yield first, "a precondition"
            except TimeoutError:
                yield first, "a hang"
            finally:
                process.kill()
                process.wait()
                os.close(reports)
            first += 1

    def simulate(self, mutant: str, options: list[str]) -> str:
        """Describes the first seed that fails with the mutant and passes without it; empty if there is none in time."""
        for seed, broken in self.violations(mutant, range(1, 1 << 32), options, time.monotonic() + self.seconds):
            if not list(self.violations("", range(seed, seed + 1), options, math.inf)):
                return f"{broken} in seed {seed}"
        return ""

    # Mutants

    def judge(self, mutant: Mutant) -> tuple[bool, str]:
        """Whether the recorded killer fails with the mutant and passes without it, and the reason."""
        word, *options = mutant.killer.split() or [""]
        if not word:
            return False, "it has no killer; run scripts/mutants.py --find"
        if word == SIMULATION:
            found = self.simulate(mutant.name, options)
            return bool(found), found or f"no seed fails within {self.seconds:.0f} s"
        if problem := self.control(mutant.killer):
            return False, f"without a mutant: {problem}"
        outcome = self.test(mutant.name, any_of({mutant.killer}))
        return (True, outcome.reason) if outcome.failed else (False, "the test passes")

    def search(self, mutant: Mutant, group: str, budget: float) -> str:
        """The first test of a group that fails with the mutant and passes without it; empty if there is none.

        Leaves out the tests that earlier searches have tried with this mutant, and those that need more processor
        seconds than `budget`.
        """
        group = group or "|".join(sorted({rf"{Path(edit.path).parts[2]}Tests\." for edit in mutant.edits}))
        tried = self.tried.setdefault(mutant.name, set())
        while True:
            slow = {test for test, seconds in self.costs.copy().items() if seconds > budget}
            skipped = {test for test in tried | slow if re.match(group, test)}
            outcome = self.test(mutant.name, f"^(?:{group})", skipped, budget)
            tried |= outcome.passed
            if not outcome.failed or outcome.failed in skipped:
                return ""
            if outcome.is_slow:
                continue
            # A killer that hangs would make every later run slow.
            if not outcome.hangs and not self.control(outcome.failed):
                return outcome.failed
            tried.add(outcome.failed)
