"""The CPU of clean builds, compared with those of release 0.3.0."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

from .cluster import Cluster
from .plan import Plan

ROOT = Path(__file__).resolve().parents[2]
#: Release 0.3.0, which the budgets refer to.
REFERENCE = "72990181"


def busy_seconds() -> float:
    """The CPU time of the whole machine. The nodes of a demo are no children of `make`, so its own usage lacks them."""
    user, nice, system, _, _, interrupts, soft_interrupts = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + interrupts + soft_interrupts) / os.sysconf("SC_CLK_TCK")


def cpu_of_targets(commit: str, targets: list[str], say: Callable[[str], None]) -> dict[str, float]:
    """The CPU seconds of each make target, when they run in this order in a fresh clone."""
    clone = Path(tempfile.mkdtemp(prefix="apus-build-"))
    seconds = {}
    try:
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", ROOT, clone], check=True)
        subprocess.run(["git", "checkout", "--quiet", "--detach", commit], cwd=clone, check=True)
        for target in targets:
            before = busy_seconds()
            made = subprocess.run(["make", target], cwd=clone, env=os.environ | {"MAKEFLAGS": ""}, check=False, text=True,
                                  errors="replace", stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            seconds[target] = busy_seconds() - before
            stop_demo(clone)
            if made.returncode != 0:
                raise RuntimeError(f"make {target} failed at {commit}:\n{made.stdout[-4000:]}")
            say(f"make {target} at {commit[:8]}: {seconds[target] / 60:.1f} minutes of CPU")
    finally:
        stop_demo(clone)
        shutil.rmtree(clone, ignore_errors=True)
    return seconds


def stop_demo(clone: Path) -> None:
    for program in clone.glob(".build/*/apus"):
        subprocess.run([program, "cluster", "down", "--dir", clone / ".local/demo"], check=False, capture_output=True)


def builds(make: Callable[..., Cluster], kind: str, plan: Plan, say: Callable[[str], None]) -> dict[str, float]:
    """Measures the last commit, without uncommitted changes. A run with `--quick` leaves it out."""
    if plan.size == "quick":
        return {}
    head = subprocess.run(["git", "rev-parse", "HEAD"], cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    # In the reference, `make demo` is `make release` and the demo.
    before = cpu_of_targets(REFERENCE, ["release", "demo", "test"], say)
    now = cpu_of_targets(head, ["demo", "test"], say) | cpu_of_targets(head, ["release"], say)
    return {
        "build-demo": now["demo"] / (before["release"] + before["demo"]),
        "build-both": (now["demo"] + now["test"]) / sum(before.values()),
        "build-release": now["release"] / before["release"],
    }


MEASUREMENTS = {"builds": builds}
