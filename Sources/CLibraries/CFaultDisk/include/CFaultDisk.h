#ifndef APUS_CFAULTDISK_H
#define APUS_CFAULTDISK_H

/// The environment variable with the path of the control file. Without it, the library does nothing.
#define APUS_FAULT_DISK_FILE "APUS_FAULT_DISK"

/// The environment variable with the directory of the affected files. Without it, the library does nothing.
#define APUS_FAULT_DISK_PREFIX "APUS_FAULT_DISK_PREFIX"

/// The environment variable with the path of an object store, spelled as in `apus.cloud.store`. It is optional.
#define APUS_FAULT_DISK_STORE "APUS_FAULT_DISK_STORE"

/// The environment variable with the path of a file that gets a line `INODE SIZE` for each flush. It is optional.
#define APUS_FAULT_DISK_FLUSHES "APUS_FAULT_DISK_FLUSHES"

#endif
