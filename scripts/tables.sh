#!/usr/bin/env bash
# Reads the tables of .build/debug/apus, or $APUS, with PyIceberg, ClickHouse, Polars and Trino. Run
# `make setup-readers setup-stores` first. Arguments are passed to pytest: `-k 'not minio and not trino'` needs no S3 server.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

unset PYTHONDONTWRITEBYTECODE
PYTHONPATH=Tests/Compatibility/support .local/readers/bin/python -m pytest -q -p no:cacheprovider -W ignore --timeout 900 --tb short \
    Tests/Tables "$@"
