#!/usr/bin/env bash
# Checks the budgets of all commands and routes with .build/release/apus, or $APUS. `--help` lists the arguments.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

APUS=${APUS:-.build/release/apus} PYTHONPATH=Tests/Compatibility/support exec .local/venv/bin/python Tests/Growth/growth.py "$@"
