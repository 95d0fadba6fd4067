#!/usr/bin/env bash
# Builds the program of the previous release from the history of this repository, as .local/releases/VERSION/apus, and
# installs the libraries that it needs. A program that is there and starts is not built again. Tests/Upgrades runs it.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

version=0.4.0
commit=c3b95ee1b7444d5b436fb151ae17ce60765addcf
# These flags shorten its build. A newer compiler may have warnings, which it treats as errors.
compiler=(-whole-module-optimization -disable-batch-mode -no-emit-module-separately-wmo -num-threads 1
    -Xfrontend -enable-single-module-llvm-emission -no-warnings-as-errors)
options=(--product apus --disable-index-store -debug-info-format none)
for flag in "${compiler[@]}"; do
    options+=(-Xswiftc "$flag")
done

fail() {
    echo "previous release: $*" >&2
    exit 1
}

require_commit() { # require_commit VERSION COMMIT
    git cat-file -e "$2^{commit}" 2>/dev/null && return
    if [ "$(git rev-parse --is-shallow-repository 2>/dev/null)" = true ]; then
        fail "this clone is shallow and lacks the commit of $1; run \`git fetch --unshallow\`"
    fi
    fail "$1 is built from the commit $2; run this in a clone of the repository that has it"
}

build() { # build VERSION COMMIT
    local tree=.local/releases/$1/build
    echo "previous release: building $1"
    trap 'rm -rf .local/releases/*/build' EXIT
    rm -rf "$tree"
    mkdir -p "$tree"
    git archive "$2" | tar -x -C "$tree"
    # Today's setup installs the libraries of the manifest beside it.
    cp scripts/setup.sh "$tree/scripts/setup.sh"
    "$tree/scripts/setup.sh" --build
    "${SWIFT:-swift}" build --package-path "$tree" "${options[@]}"
    mv "$tree/.build/debug/apus" ".local/releases/$1/apus"
    rm -rf "$tree"
}

if ! ".local/releases/$version/apus" --version &>/dev/null; then
    require_commit "$version" "$commit"
    build "$version" "$commit"
fi
