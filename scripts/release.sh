#!/usr/bin/env bash
# release.sh PRODUCT...: builds products in .build/release. They share their compiled targets only if all are built
# with the same options, which are therefore here.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

if [ ! -e .build/release/apus ] && [ "${1:-}" = apus ]; then
    # A clean build takes about this many minutes of processor time, and keeps up to four cores busy.
    minutes=26
    cores=$(nproc)
    echo "release: the first build takes about $((minutes / (cores < 4 ? cores : 4) + 1)) minutes on this machine"
fi
packaging/link_re2.sh .build/pkgconfig
for product in "$@"; do
    options=(--static-swift-stdlib --pkg-config-path .build/pkgconfig)
    case $product in
    apus) options+=(-Xlinker --strip-all) ;;
    apus-fault-* | apus-source-address) options=() ;;
    esac
    "${SWIFT:-swift}" build -c release "${options[@]}" --product "$product"
done
