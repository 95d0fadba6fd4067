#!/usr/bin/env bash
# All checks that need no cluster: format, repository rules, imports, settings, mutants, scripts, generated code.
# With `--changed FILE...`, the two slow checks, format and generated code, cover only what those files can affect.
# `--no-build` leaves out the generated code, whose check needs a build.
set -uo pipefail
CDPATH='' cd "$(dirname "$0")/.."
# The checks ask git for the files that are not ignored. Sources from an archive get an empty repository for that.
if [ ! -e .git ]; then
    export GIT_DIR=$PWD/.build/git GIT_WORK_TREE=$PWD
    mkdir -p "$GIT_DIR"
    git init --quiet
fi
failed=0
step() { # step NAME COMMAND...
    local name=$1
    shift
    echo "== $name"
    "$@" || { echo "soundness: $name failed" >&2; failed=1; }
}
if [ "${1:-}" = --changed ]; then
    shift
    [ $# -eq 0 ] || step "format" scripts/format.sh --check "$@"
    generates=$(printf '%s\n' "$@" | grep -cE '/(Schemas|Generated|Generator|generate-messages)/')
else
    step "format" scripts/format.sh --check
    generates=1
    [ "${1:-}" != --no-build ] || generates=0
fi
step "repository rules" python3 scripts/tidy.py
step "imports against the manifest" python3 scripts/imports.py
step "folders" python3 scripts/folders.py
step "settings" python3 scripts/settings.py
step "table of metrics" python3 scripts/metrics.py --check
step "mutants" python3 scripts/mutants.py --check
step "scripts" python3 scripts/lint.py
step "console" python3 scripts/console.py
[ "$generates" -eq 0 ] || step "generated code" "${SWIFT:-swift}" run generate-messages --check
[ $failed -eq 0 ] && echo "soundness: all checks passed"
exit $failed
