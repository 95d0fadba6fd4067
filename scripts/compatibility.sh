#!/usr/bin/env bash
# Tests .build/debug/apus, or $APUS, with real Kafka clients and with Kafka's own tools if they are installed.
# Arguments are passed to pytest: `-k groups` selects tests, `-n 3` uses three processes with their own clusters.
#
#   --gate          only the tests of `make test`, which Tests/Compatibility/features.txt lists
#   --rest          only the other tests
#   --proxy         only the tests of the API and the console, through nginx with TLS and a path prefix
#   --order ORDER   `reversed`, or a number as the seed of a shuffled order
#
# A test that needs a missing tool is skipped, or fails if CI=true. The last lines name each such tool, and are also
# appended to the file $SKIPPED_LOG. A run in which no test has run fails.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

# The setup does not compile the Python packages, of which most files are never imported.
unset PYTHONDONTWRITEBYTECODE
python=${PYTHON:-.local/venv/bin/python}
if ! "$python" -c 'import confluent_kafka, kafka, aiokafka, pytest, pytest_timeout, xdist' 2>/dev/null; then
    if [ "$python" != .local/venv/bin/python ]; then
        echo "compatibility: $python lacks the clients of scripts/clients.txt" >&2
        exit 1
    fi
    python3 -m venv .local/venv
    .local/venv/bin/pip install --quiet --disable-pip-version-check -r scripts/clients.txt
fi

export APUS=${APUS:-$PWD/.build/debug/apus}
if [ ! -x "$APUS" ]; then
    echo "compatibility: $APUS does not exist; build it first" >&2
    exit 1
fi
"$python" -m pytest -q -p no:cacheprovider -W ignore --timeout 600 --tb short --show-capture no \
    --dist loadfile --no-loadscope-reorder Tests/Compatibility "$@" 2> >(grep -v '^%[0-9]|' >&2)
