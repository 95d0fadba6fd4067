#!/usr/bin/env bash
# Simulates whole clusters in virtual time.
#
# As part of `make test`, it runs a fixed range of seeds, then new seeds until SIMULATE_SECONDS (60) have passed. The new
# seeds depend only on the commit. The named scenarios are tests of the target Simulation.
# SIMULATE_SEEDS=A..B runs exactly those seeds. The progress and the failures (as JSON lines) are in .local/simulation.
# SIMULATE_JOBS (2) is the number of parallel processes.
#
# A seed has the same result in every build. SIMULATE_BUILD=release runs four times as many seeds in the same time, but takes
# minutes to build. It is the default with SIMULATE_SEEDS; otherwise the default is `debug`, which the other tests need
# anyway.
set -euo pipefail
cd "$(dirname "$0")/.."
build=${SIMULATE_BUILD:-$([ -n "${SIMULATE_SEEDS:-}" ] && echo release || echo debug)}
swift build -c "$build" --product apus-simulate
export simulate=.build/$build/apus-simulate
jobs=${SIMULATE_JOBS:-2}
seconds=${SIMULATE_SECONDS:-60}
mkdir -p .local/simulation
if [ -n "${SIMULATE_SEEDS:-}" ]; then
    exec "$simulate" --seeds "$SIMULATE_SEEDS" --jobs "$jobs" \
        --state ".local/simulation/seeds-$SIMULATE_SEEDS.json" --failures .local/simulation/failures.jsonl
fi

end=$((SECONDS + seconds))
left() { echo $((end - SECONDS)); }

# The same seed must result in the same history in every process.
hash_of() { "$simulate" --seed "$1" --events 5000 | sed -n 's/.*hash \([0-9a-f]*\).*/\1/p'; }
for seed in 1 2 3 4; do
    one=$(hash_of "$seed") two=$(hash_of "$seed")
    [ -n "$one" ] && [ "$one" = "$two" ] || { echo "seed $seed has two different histories: $one, $two" >&2; exit 1; }
done

# Fixed seeds for half of the time that is left, then new ones.
sweep() { "$simulate" "$@" --jobs "$jobs" --failures .local/simulation/failures.jsonl; }
[ "$(left)" -lt 2 ] || sweep --seeds 1..420 --seconds $(($(left) / 2))
[ "$(left)" -gt 0 ] || exit 0
fresh=(--fresh)
if commit=$(git rev-parse HEAD 2>/dev/null); then
    first=$((16#${commit:0:10}))
    fresh=(--seeds "$first..$((first + 999999))")
fi
sweep "${fresh[@]}" --seconds "$(left)"
