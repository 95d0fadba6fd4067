#!/usr/bin/env bash
# `make test`: builds everything and runs all tests, one part after the other. Stops at the first failure. The last lines list
# the parts with their duration and CPU time.
set -euo pipefail
cd "$(dirname "$0")/.."
swift=${SWIFT:-swift}
row="%-40s %8s %10s  %s\n"
table=$(printf "$row" "" seconds processor "")
trap 'printf "\n%s\n" "$table"' EXIT

part() { # part NAME COMMAND...
    local name=$1 status=0 times real user system
    shift
    echo "== $name"
    exec 3>&1 4>&2
    times=$(
        TIMEFORMAT='%0R %0U %0S'
        { time "$@" >&3 2>&4; } 2>&1
    ) || status=$?
    read -r real user system <<<"$times"
    table+=$'\n'$(printf "$row" "$name" "$real" $((user + system)) "$([ $status -eq 0 ] || echo failed)")
    return $status
}

part "settings" python3 scripts/settings.py
part "build" "$swift" build --build-tests
part "tests of targets" "$swift" test --disable-xctest --skip-build
# Like the simulator's new seeds, the requests depend only on the commit.
seed=$((16#$(git rev-parse HEAD 2>/dev/null | cut -c1-8 || echo 1)))
part "generated requests" .build/debug/apus-fuzz --program .build/debug/apus --seconds 60 --seed "$seed"
part "real clients and Kafka's tools" scripts/compatibility.sh -n 3 -m "not long"
part "whole clusters in virtual time" scripts/simulate.sh
