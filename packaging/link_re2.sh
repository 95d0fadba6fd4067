#!/usr/bin/env bash
# link_re2.sh DIR: writes DIR/re2.pc, with which `swift build --pkg-config-path DIR` links RE2 statically.
#
# Every release of a distribution has an incompatible RE2, so a program that loads it runs on one release only. The other
# libraries stay dynamic to get the distribution's security fixes.
set -euo pipefail
mkdir -p "$1"
if [ -f "$(pkg-config --variable=libdir re2)/libre2.a" ]; then
    sed 's/-lre2\b/-l:libre2.a/' "$(pkg-config --variable=pcfiledir re2)/re2.pc" >"$1/re2.pc"
else
    echo "libre2.a is not installed, so the program will need the RE2 of this distribution" >&2
    rm -f "$1/re2.pc"
fi
