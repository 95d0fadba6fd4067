"""Keeps the tests independent of what else is on the machine's disk.

Brokers warn of a disk that is 80 % full, and the balancer avoids it from 75 %. Many tests expect a healthy cluster.
"""

import os
import pathlib
import shutil
import subprocess
import tempfile

from cluster import ROOT

# Leaves a quarter of the disk for what the tests write, which a small disk needs.
USED_SHARE_MAX = 0.5


def hide_used_space():
    """The temporary directory seems at most half full to the processes that start from now on."""
    usage = shutil.disk_usage(tempfile.gettempdir())
    library = ROOT / ".local" / "roomy-disk.so"
    preloaded = os.environ.get("LD_PRELOAD", "")
    if 1 - usage.free / usage.total <= USED_SHARE_MAX or str(library) in preloaded:
        return
    library.parent.mkdir(exist_ok=True)
    # Another run may have loaded the library, so its file must not change.
    draft = library.with_suffix(f".{os.getpid()}")
    source = pathlib.Path(__file__).parents[1] / "programs" / "roomy_disk.c"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", draft, source], check=True)
    draft.replace(library)
    os.environ["LD_PRELOAD"] = f"{library} {preloaded}".strip()
