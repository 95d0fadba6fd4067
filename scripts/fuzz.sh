#!/usr/bin/env bash
# Sends generated valid and invalid requests to real nodes, together with correct clients.
#
# FUZZ_SECONDS (30): the duration. FUZZ_FRAMES: the number of requests, instead of a duration. FUZZ_SEED: repeats a run.
# FUZZ_NODES (1): the size of the cluster. FUZZ_BUILD (debug): `release` sends several times as fast, but takes longer to
# build. After a failure, .local/fuzz contains the logs of the nodes and the last frames in frames.txt. To send them again
# one by one, use `.build/debug/apus-fuzz --program .build/release/apus --replay COPY-OF-FRAMES`.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."
build="${FUZZ_BUILD:-debug}"
scripts/release.sh apus
if [ "$build" = release ]; then scripts/release.sh apus-fuzz; else "${SWIFT:-swift}" build --product apus-fuzz; fi
mkdir -p .local
exec ".build/$build/apus-fuzz" --program .build/release/apus --nodes "${FUZZ_NODES:-1}" \
    ${FUZZ_SECONDS:+--seconds "$FUZZ_SECONDS"} ${FUZZ_FRAMES:+--frames "$FUZZ_FRAMES"} ${FUZZ_SEED:+--seed "$FUZZ_SEED"}
