#ifndef APUS_CCALLCOUNTS_H
#define APUS_CCALLCOUNTS_H

#include <stdint.h>

/// The environment variable with the directory in which a process creates its file of counts, named after its id.
#define APUS_CALL_COUNTS "APUS_CALL_COUNTS"

/// The file is an array of these entries.
struct call_count {
    /// Padded with zeros.
    char name[24];
    uint64_t count;
};

#endif
