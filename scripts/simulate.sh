#!/usr/bin/env bash
# Simulates whole clusters in virtual time.
#
# As part of `make test`, it runs one fixed seed (SIMULATE_EACH) of each workload, whose faults end early.
# With SIMULATE_SECONDS, new seeds follow for that time. The named scenarios are tests of the target Simulation.
# SIMULATE_SEEDS=A..B runs exactly those seeds. The progress and the failures (as JSON lines) are in .local/simulation.
# SIMULATE_JOBS (2) is the number of parallel processes.
#
# A seed has the same result in every build. SIMULATE_BUILD=release is several times as fast, but takes
# minutes to build. It is the default with SIMULATE_SEEDS; otherwise the default is `debug`, which the other tests need
# anyway. `--no-build` takes the program as it is, because even a build with nothing to do takes seconds.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."
build=${SIMULATE_BUILD:-$([ -n "${SIMULATE_SEEDS:-}" ] && echo release || echo debug)}
if [ "${1:-}" != --no-build ]; then
    if [ "$build" = release ]; then scripts/release.sh apus-simulate; else "${SWIFT:-swift}" build --product apus-simulate; fi
fi
export simulate=.build/$build/apus-simulate
jobs=${SIMULATE_JOBS:-2}
mkdir -p .local/simulation
if [ -n "${SIMULATE_SEEDS:-}" ]; then
    # Seeds that another build has run do not count.
    state=.local/simulation/seeds-$SIMULATE_SEEDS-$(sha256sum "$simulate" | cut -c1-10).json
    status=0
    "$simulate" --seeds "$SIMULATE_SEEDS" --jobs "$jobs" --state "$state" --failures .local/simulation/failures.jsonl || status=$?
    # Only a run that a signal has ended is continued. The state of a complete one would repeat its result without running.
    [ $status -gt 128 ] || rm -f "$state"
    exit $status
fi

# The same seed must result in the same history in every process.
hash_of() { "$simulate" --seed "$1" --events 5000 | sed -n 's/.*hash \([0-9a-f]*\).*/\1/p'; }
for seed in 1 2 3 4; do
    one=$(hash_of "$seed") two=$(hash_of "$seed")
    [ -n "$one" ] && [ "$one" = "$two" ] || { echo "seed $seed has two different histories: $one, $two" >&2; exit 1; }
done

sweep() { "$simulate" "$@" --jobs "$jobs" --failures .local/simulation/failures.jsonl; }
sweep --seeds 1..300 --each "${SIMULATE_EACH:-1}" --events 5000
[ "${SIMULATE_SECONDS:-0}" -eq 0 ] || sweep --fresh --seconds "$SIMULATE_SECONDS"
