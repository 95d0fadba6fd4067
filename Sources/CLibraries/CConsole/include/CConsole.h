#pragma once

#include <stddef.h>

/// A file of the console, in the constant data of the program.
typedef struct {
    /// Relative to `Console/Site`.
    const char *_Nonnull path;
    const unsigned char *_Nonnull bytes;
    size_t size;
} apus_console_file;

/// Returns the file at this index, or NULL behind the last one.
const apus_console_file *_Nullable apus_console_file_at(size_t index);
