#!/usr/bin/env bash
# `make test`: installs what is missing, builds everything, and runs the static checks and the tests, cheap ones first.
# The simulations run beside the other tests, so their durations overlap, and their output comes last.
#
# Every part runs, also after a failure; only a failed build leaves out the parts that need it. The last lines list the
# parts with their duration and CPU time, and the tests that were skipped. With CI=true, a missing tool is a failure.
set -uo pipefail
CDPATH='' cd "$(dirname "$0")/.." || exit
scratch=$(mktemp -d)
background=
beside=
running=
failed=0
export SKIPPED_LOG=$scratch/skipped
# The setup does not compile the Python packages, of which most files are never imported.
unset PYTHONDONTWRITEBYTECODE

row() { printf '%-40s %8s %10s  %s\n' "$@" >>"$scratch/table"; }

part() { # part NAME COMMAND...
    local name=$1 status=0 times real user system
    shift
    echo "== $name"
    running=$name
    exec 3>&1 4>&2
    times=$(
        TIMEFORMAT='%0R %0U %0S'
        { time "$@" >&3 2>&4; } 2>&1
    ) || status=$?
    running=
    read -r real user system <<<"${times##*$'\n'}"
    row "$name" "$real" $((user + system)) "$([ $status -eq 0 ] && echo passed || echo failed)"
    [ $status -eq 0 ] || failed=1
    return $status
}

built_part() { # built_part NAME COMMAND...
    if [ "$built" -eq 0 ]; then part "$@"; else row "$1" - - "not run"; fi
}

skip() { # skip REASON
    if [ "${CI:-}" = true ]; then
        row "tools" - - "failed: $1"
        failed=1
    else
        echo "skipped: $1" >>"$SKIPPED_LOG"
    fi
}

# The tests print thousands of lines, with the logs of their nodes. A success needs only the last one.
swift_tests() { # swift_tests OPTION...
    local output=$scratch/swift-$BASHPID
    # Not `swift test`, of which only one can run at a time. The tests have no time limits of their own.
    NO_COLOR=1 timeout --foreground --verbose 30m \
        .build/debug/apusPackageTests.xctest --testing-library swift-testing "$@" >"$output" 2>&1 &&
        grep -E 'Test run with [1-9][0-9]* tests' "$output" && return
    grep -vE '(◇|✔) (Test|Suite) ' "$output"
    sed -nE '/^◇ Test (case|run) /d; s/^◇ Test (.*) started\.$/\1/p' "$output" | sort >"$output-started"
    sed -nE 's/ with [0-9]+ test cases? / /; s/^(✔|✘) Test (.*) (passed|failed) after .*/\2/p' "$output" | sort |
        comm -23 "$output-started" - | sed 's/^/did not finish: /'
    return 1
}

# Their results do not depend on their speed, so they run at a low priority. Scenarios that share a process slow each
# other down.
scenarios='^SimulationTests\.'
virtual_time() {
    renice -n 10 -p "$BASHPID" >/dev/null
    built_part "scenarios in virtual time" swift_tests --no-parallel --filter "$scenarios"
    built_part "whole clusters in virtual time" scripts/simulate.sh --no-build
    return $failed
}

# Job control gives the command a process group, which `finish` can stop as a whole.
begin() { # begin NAME COMMAND...
    beside=$1
    shift
    set -m
    "$@" </dev/null >"$scratch/background" 2>&1 &
    background=$!
    set +m
}

await() {
    local status=0
    echo "== waiting for the $beside"
    wait "$background" || status=$?
    background=
    return $status
}

# Parts stay in the process group of the terminal, because the setup may ask for a password.
stop_below() { # stop_below PID
    local child
    grep -ls "^PPid:.$1\$" /proc/[0-9]*/status >"$scratch/below-$1"
    while IFS=/ read -r _ _ child _; do
        # It must not start its next command meanwhile.
        kill -STOP "$child" 2>/dev/null || continue
        stop_below "$child"
        kill "$child" && kill -CONT "$child"
    done <"$scratch/below-$1" 2>/dev/null
}

finish() {
    stop_below $$
    if [ -n "$background" ]; then
        kill -- "-$background" 2>/dev/null
        cat "$scratch/background"
        row "$beside" - - interrupted
    fi
    [ -z "$running" ] || row "$running" - - interrupted
    echo
    cat "$scratch/table" "$SKIPPED_LOG"
    rm -rf "$scratch"
}

: >"$SKIPPED_LOG"
row "" seconds processor ""
trap finish EXIT

# The build needs none of the tools that the setup installs, and leaves a core idle at times.
begin build part "build" scripts/build.sh --build-tests

part "setup" scripts/setup.sh
part "tests of scripts" .local/venv/bin/python -m pytest -q -p no:cacheprovider Tests/Scripts
part "static checks" scripts/soundness.sh --no-build

await
built=$?
[ $built -eq 0 ] || cat "$scratch/background"

if [ -z "${KAFKA_HOME:-}" ]; then
    skip "the Swift tests with Apache Kafka need KAFKA_HOME; see scripts/kafka/README.md"
elif [ ! -d "$KAFKA_HOME/spec" ]; then
    skip "the comparison with Kafka's schemas needs $KAFKA_HOME/spec; see scripts/kafka/README.md"
fi
begin simulations virtual_time
built_part "generated code" .build/debug/generate-messages --check
built_part "Swift tests" swift_tests --skip "$scenarios"
built_part "generated requests" .build/debug/apus-fuzz --program .build/debug/apus --frames 20000 --seed 1
built_part "real clients and Kafka's tools" scripts/compatibility.sh --gate -n 4
await || failed=1
cat "$scratch/background"

[ $built -eq 0 ] && [ $failed -eq 0 ]
