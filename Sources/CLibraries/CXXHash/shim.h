#ifndef APUS_XXHASH_SHIM_H
#define APUS_XXHASH_SHIM_H

#include <xxhash.h>

#endif
