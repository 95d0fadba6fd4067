"""build_progress.py COMMAND...: runs a `swift build`, shows how far it is, and estimates the rest from its pace so far.

The package manager counts steps, whose total grows during the build and whose sizes differ by a factor of a thousand.
This weighs each target by its sources instead. It reads the package manager's plan, and shows the build's own output
if it does not understand the plan, or if all targets have been built before.
"""
import json
import re
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

# The optimizer takes this many times as long as a compilation without it.
OPTIMIZER_COST = 4
# Before this share is done, the pace says too little.
ESTIMATE_FROM = 0.1
# Every build prints these, and no user can act on them.
NOISE = ("remark: Incremental compilation has been disabled", "warning: prohibited flag(s): -pthread")
STEP = re.compile(r"\[\d+/\d+\] ")


@dataclass
class Target:
    weight: int
    # The compiler writes it last.
    object_file: Path


def option(command: list[str], name: str) -> str | None:
    return command[command.index(name) + 1] if name in command[:-1] else None


def unbuilt_targets(command: list[str]) -> list[Target]:
    """The targets that the command needs and that have never been compiled."""
    configuration, product = option(command, "-c") or "debug", option(command, "--product")
    try:
        [file] = Path(".build").glob(f"*/{configuration}/description.json")
        plan = json.loads(file.read_text(encoding="utf-8"))
        steps = {step["moduleName"]: step for step in plan["swiftCommands"].values()}
        module = (product or "").replace("-", "_")
        needed = {module, *plan["targetDependencyMap"][module]} if product else set(steps)
        targets = []
        for step in (step for name, step in steps.items() if name in needed):
            levels = [flag for flag in step["otherArguments"] if flag in ("-O", "-Osize", "-Onone")]
            size = sum(Path(source).stat().st_size for source in step["sources"] if Path(source).exists())
            targets.append(Target(size * (1 if levels[-1:] == ["-Onone"] else OPTIMIZER_COST), Path(step["objects"][0])))
    except (OSError, ValueError, LookupError, TypeError):
        return []
    return [target for target in targets if target.weight and not target.object_file.exists()]


def duration(seconds: float) -> str:
    return f"{seconds / 60:.0f} min" if seconds >= 90 else f"{max(10, round(seconds, -1)):.0f} s"


def status(share: float, seconds: float) -> str:
    """What to say when `share` of the work has taken `seconds`."""
    done = f"building: {int(share * 100)} %"
    if share >= 1:
        return "building: linking"
    return done if share < ESTIMATE_FROM else f"{done}, about {duration(seconds * (1 - share) / share)} left"


class Progress:
    """On a terminal, one line that is overwritten. Elsewhere, a line for each tenth."""

    def __init__(self, targets: list[Target]) -> None:
        self.targets = targets
        self.began = time.monotonic()
        self.tenth = -1

    def show(self) -> None:
        done = sum(target.weight for target in self.targets if target.object_file.exists())
        share = done / sum(target.weight for target in self.targets)
        text = status(share, time.monotonic() - self.began)
        if sys.stdout.isatty():
            print(f"\r\x1b[K{text}", end="", flush=True)
        elif int(share * 10) > self.tenth:
            self.tenth = int(share * 10)
            print(text, flush=True)


def main(command: list[str]) -> int:
    progress = None
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as build:
        # Ctrl-C reaches the build too. This process ends after it.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.signal(signal.SIGTERM, lambda *_: build.terminate())
        for line in build.stdout or []:
            if line.startswith(NOISE):
                continue
            if progress and STEP.match(line):
                progress.show()
                continue
            if line.startswith("Building for ") and (targets := unbuilt_targets(command)):
                progress = Progress(targets)
            print("\r\x1b[K" if progress and sys.stdout.isatty() else "", line, sep="", end="", flush=True)
    return build.returncode if build.returncode >= 0 else 128 - build.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
