#ifndef APUS_CFILESYSTEM_H
#define APUS_CFILESYSTEM_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/uio.h>

/// Returns 0 if most pages of `count` bytes at `offset` are known not to be in the page cache, and otherwise 1. Reads nothing.
int apus_is_cached(int descriptor, int64_t offset, size_t count);

/// Turns O_DIRECT on, unless the file system refuses it.
void apus_bypass_cache(int descriptor);

/// Names the calling thread, which would otherwise have the name of its creator.
void apus_name_closing_thread(void);

/// Reads `count` pieces at `offset` directly from the disk. Their addresses and sizes, and `offset`, must be multiples of
/// the disk's block size.
///
/// Returns the number of bytes. After errors it is 0: the caller reads the rest in the usual way.
size_t apus_read_direct(int descriptor, const struct iovec *pieces, int count, int64_t offset);

/// Writes `count` pieces at `offset` directly to the disk, with the same alignment. They still need a flush.
///
/// Returns the number of bytes. After errors it is 0: the caller writes the rest in the usual way.
size_t apus_write_direct(int descriptor, const struct iovec *pieces, int count, int64_t offset);

/// Reads `count` bytes at `offset` into the page cache, and waits for them. Stops at the end of the file or at an error.
void apus_load(int descriptor, int64_t offset, int64_t count);

/// Sets the modification and access time of an open file to `milliseconds` since 1970-01-01 UTC, which must not be
/// negative. Returns 0 or a negative errno.
int apus_set_modified(int descriptor, int64_t milliseconds);

/// Writes the dirty pages of `count` bytes at `offset` to the disk, and waits for them.
///
/// Returns 0, also if the file system does not support it, or a negative errno. The errno may belong to an earlier write, and
/// is reported only once.
int apus_write_out(int descriptor, int64_t offset, int64_t count);

/// Begins to write a range from the page cache to the disk, and does not wait for it. The next flush reports a failure.
void apus_begin_write_out(int descriptor, int64_t offset, int64_t count);

#endif
