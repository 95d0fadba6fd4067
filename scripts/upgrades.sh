#!/usr/bin/env bash
# Upgrades a cluster of each earlier release to .build/debug/apus, or $APUS, under load. Arguments are passed to pytest:
# `-k 0.2.0` selects a release.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

scripts/earlier_releases.sh
PYTHONPATH=Tests/Compatibility/support .local/venv/bin/python -m pytest -q -p no:cacheprovider -W ignore --timeout 3600 --tb short \
    Tests/Upgrades "$@"
