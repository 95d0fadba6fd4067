"""Mounts that only the nodes of one test see. Tests that use them need `tools.MOUNTS`."""

import contextlib
import pathlib
import subprocess


@contextlib.contextmanager
def mounted(apus, folder, script):
    """Runs a shell script in a new mount namespace. Yields a program that runs `apus` there, and the namespace's root."""
    words = ["unshare", "--mount", "sh", "-ec", f"{script}; echo ready; exec cat"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == b"ready\n"
        program = folder / "in-namespace"
        # Without the library that hides how full a disk is.
        program.write_text(f'#!/bin/sh\nunset LD_PRELOAD\nexec nsenter --mount --target {holder.pid} "{apus}" "$@"\n')
        program.chmod(0o755)
        yield program, pathlib.Path(f"/proc/{holder.pid}/root")
