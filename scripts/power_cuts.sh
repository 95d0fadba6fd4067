#!/usr/bin/env bash
# Cuts the power of a cluster of .build/debug/apus, or $APUS, on ext4 and XFS images. Needs root. Arguments are passed to
# pytest: `-k xfs` selects a file system. The mounts are in a namespace of their own, so they end with the tests.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

unshare --mount true || { echo "power cuts: this user may not mount file systems; run it as root" >&2; exit 1; }
PYTHONPATH=Tests/Compatibility/support exec unshare --mount .local/venv/bin/python -m pytest -q -p no:cacheprovider -W ignore \
    --timeout 900 --tb short Tests/Power "$@"
