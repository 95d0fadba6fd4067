#!/usr/bin/env bash
# Runs the unit tests under a sanitizer: `address` with all tests, `thread` with those of modules that use threads. Further
# arguments are passed to `swift test`: scripts/sanitize.sh thread --filter BrokerTests
#
# It has its own build directory, so that the normal build stays incremental.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."
sanitizer=${1:?address or thread}
shift
if [ "$sanitizer" = thread ] && [ $# -eq 0 ]; then
    for tests in Tests/Node/*/ Tests/Base/{Core,System,Log}Tests Tests/Service/ClientTests; do
        [ -d "$tests" ] || { echo "sanitize: $tests does not exist; correct the list in scripts/sanitize.sh" >&2; exit 1; }
        set -- "$@" --filter "$(basename "$tests")"
    done
fi
# Objects that live as long as the process are not leaks, nor are the threads of a store, for which a stopping node does not
# wait. A crashed test exits instead of waiting for a debugger.
export ASAN_OPTIONS=detect_leaks=0 TSAN_OPTIONS=halt_on_error=0:exitcode=0:report_thread_leaks=0
export SWIFT_BACKTRACE=enable=no APUS_SANITIZER=$sanitizer APUS_DEBUG=1
mkdir -p .build
log=.build/$sanitizer.log
"${SWIFT:-swift}" test --disable-xctest "--sanitize=$sanitizer" --scratch-path ".build/$sanitizer" "$@" 2>&1 | tee "$log"
if [ "$sanitizer" = thread ]; then
    scripts/races.py <"$log"
    # With exitcode=0, the sanitizer also hides a crash.
    grep -qE 'Test run with [1-9][0-9]* tests? .*passed' "$log" || { echo "sanitize: the tests have crashed; see $log" >&2; exit 1; }
fi
