#!/usr/bin/env bash
# Upgrades a cluster of the previous release to .build/debug/apus, or $APUS, under load. Arguments are passed to pytest.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

scripts/previous_release.sh
PYTHONPATH=Tests/Compatibility/support .local/venv/bin/python -m pytest -q -p no:cacheprovider -W ignore --timeout 3600 --tb short \
    Tests/Upgrades "$@"
