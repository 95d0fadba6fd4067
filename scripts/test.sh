#!/usr/bin/env bash
# `make test`: builds everything and runs all tests and static checks. The last lines list the parts with their duration
# and CPU time.
#
# The tests with real clients mostly wait. The parts that only compute run beside them, at a low priority so that they do
# not delay a node. Their output is printed at the end. A failure skips the parts that follow it, and a failure in the
# foreground also stops the background.
set -euo pipefail
cd "$(dirname "$0")/.."
swift=${SWIFT:-swift}
scratch=$(mktemp -d)
background=

row() { printf '%-40s %8s %10s  %s\n' "$@"; }

part() { # part NAME COMMAND...
    local name=$1 status=0 times real user system
    shift
    echo "== $name"
    exec 3>&1 4>&2
    times=$(
        TIMEFORMAT='%0R %0U %0S'
        { time "$@" >&3 2>&4; } 2>&1
    ) || status=$?
    read -r real user system <<<"${times##*$'\n'}"
    row "$name" "$real" $((user + system)) "$([ $status -eq 0 ] || echo failed)" >>"$scratch/table"
    return $status
}

finish() {
    [ -z "$background" ] || kill -- "-$background" 2>/dev/null || true
    [ ! -f "$scratch/background" ] || cat "$scratch/background"
    echo
    cat "$scratch/table"
    rm -rf "$scratch"
}

row "" seconds processor "" >"$scratch/table"
trap finish EXIT

part "tests of scripts" .local/venv/bin/python -m pytest -q -p no:cacheprovider Tests/Scripts
part "build of the programs" "$swift" build

# Job control gives the background a process group, which `finish` can stop as a whole.
set -m
(
    set +m
    part "build of the tests" nice "$swift" build --build-tests
    part "static checks" nice scripts/soundness.sh
    part "whole clusters in virtual time" nice scripts/simulate.sh
) </dev/null >"$scratch/background" 2>&1 &
background=$!
set +m

part "real clients and Kafka's tools" scripts/compatibility.sh -n 3 -m "not long"
# Like the simulator's new seeds, the requests depend only on the commit.
seed=$((16#$(git rev-parse HEAD 2>/dev/null | cut -c1-8 || echo 1)))
part "generated requests" .build/debug/apus-fuzz --program .build/debug/apus --seconds 30 --seed "$seed"

wait "$background"
part "tests of targets" "$swift" test --disable-xctest --skip-build
