#ifndef FAULT_DISK_H
#define FAULT_DISK_H

#include <stdbool.h>
#include <stdint.h>

// Hide all symbols except the intercepted functions, to avoid conflicts with the program.
#pragma GCC visibility push(hidden)

/// The faults in the control file.
struct fault_disk_faults {
    /// The delay of every write and size change in milliseconds.
    uint32_t slow_write;
    /// The delay of every flush in milliseconds.
    uint32_t slow_fsync;
    /// The errno of every flush; 0 for none.
    uint32_t fail_fsync;
    /// Whether the disk is full.
    bool full;
};

/// Reads the control file if it has changed. Returns whether there are any faults.
bool fault_disk_active(struct fault_disk_faults *faults);

/// Whether an open file is below the directory.
bool fault_disk_covers(int descriptor);

/// Whether a path to open is below the directory.
bool fault_disk_covers_path(int folder, const char *path);

/// The delay in milliseconds of a request that opens this path of the object store; 0 for other paths.
uint32_t fault_disk_store_delay(const char *path);

/// Delays a call on an open file for `slow-all` and `hang-all`. Preserves `errno`.
void fault_disk_delay(int descriptor);

/// The same for a call with a path.
void fault_disk_delay_path(int folder, const char *path);

/// Calls `flush`, and lists the size that the file had before if it succeeds.
int fault_disk_flush(int descriptor, int (*flush)(int));

/// Waits, also if signals arrive. Preserves `errno`.
void fault_disk_wait(uint32_t milliseconds);

#pragma GCC visibility pop

#endif
