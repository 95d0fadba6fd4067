#!/usr/bin/env bash
# build.sh OPTION...: `swift build` with a faster memory allocator for the compiler, and with the progress of a first build.
set -euo pipefail
CDPATH='' cd "$(dirname "$0")/.."

# jemalloc with huge pages makes the compiler about a tenth faster. Without it, these settings of glibc gain most of that.
if [ -z "$(LD_PRELOAD=libjemalloc.so.2 env true 2>&1)" ]; then
    allocator=(LD_PRELOAD=libjemalloc.so.2 "MALLOC_CONF=thp:always,metadata_thp:always,dirty_decay_ms:-1,narenas:1")
else
    allocator=(GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864:glibc.malloc.tcache_count=1000)
fi
build=(env "${allocator[@]}" "${SWIFT:-swift}" build "$@")
command -v python3 >/dev/null || exec "${build[@]}"
exec python3 scripts/build_progress.py "${build[@]}"
