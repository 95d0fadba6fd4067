#!/usr/bin/env bash
# release.sh PRODUCT...: builds products in .build/release. They share their compiled targets only if all are built
# with the same options, which are therefore here.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

packaging/link_re2.sh .build/pkgconfig
for product in "$@"; do
    options=(--static-swift-stdlib --pkg-config-path .build/pkgconfig)
    case $product in
    # Swift would export 5 MB of symbols, which the loader searches and no library needs.
    apus) options+=(-Xlinker --strip-all -Xlinker --no-export-dynamic) ;;
    apus-fault-* | apus-source-address | apus-call-counts) options=() ;;
    esac
    scripts/build.sh -c release "${options[@]}" --product "$product"
done
