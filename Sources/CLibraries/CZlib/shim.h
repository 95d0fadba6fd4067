#ifndef APUS_ZLIB_SHIM_H
#define APUS_ZLIB_SHIM_H

#include <zlib.h>

// zlib declares this function as a macro, which Swift cannot import.

static inline int apus_deflate_init(z_stream *stream, int level, int window_bits) {
    return deflateInit2(stream, level, Z_DEFLATED, window_bits, 8, Z_DEFAULT_STRATEGY);
}

#endif
