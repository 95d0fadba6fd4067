"""Copies of directories that a node is using."""

import shutil


def copy_live(folder, copy):
    """Leaves out the temporary files, which the node may rename at any time."""
    return shutil.copytree(folder, copy, ignore=shutil.ignore_patterns("*.tmp"))
